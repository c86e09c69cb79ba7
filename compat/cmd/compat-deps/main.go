// Command compat-deps installs everything the compat tests need, so that a later run needs no network.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"gregor/compat/deps"
	"gregor/compat/internal/kdc"
	"gregor/compat/internal/long"
	"gregor/compat/internal/maven"
	"gregor/compat/internal/postgres"
	"gregor/compat/jars"
)

// dependency is a program or a set of jars.
type dependency struct {
	name     string
	ensure   func(context.Context) (path string, err error)
	optional bool // the tests that need it are skipped without it, and say so
}

func main() {
	// The lists use different tools and run at the same time. Neither apt nor Maven may run twice at once.
	lists := [][]dependency{packages(), goPrograms(), jarSets()}
	errs := make([]error, len(lists))
	var wg sync.WaitGroup
	for i, list := range lists {
		wg.Go(func() { errs[i] = install(context.Background(), list) })
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		fmt.Fprintln(os.Stderr, "compat-deps:", err)
		os.Exit(1)
	}
}

func install(ctx context.Context, list []dependency) error {
	for _, d := range list {
		path, err := d.ensure(ctx)
		if err != nil {
			if !d.optional {
				return err
			}
			path = "left out: " + err.Error()
		}
		fmt.Println(d.name+":", path)
	}
	return nil
}

// packages come from apt, pip, npm and conda-forge.
func packages() []dependency {
	list := []dependency{
		{name: "kcat", ensure: deps.Kcat},
		{name: "Burrow", ensure: deps.Burrow},
		{name: "mkfs.xfs", ensure: deps.XFS, optional: true},
		{name: "promtool", ensure: deps.Promtool},
		{name: "kafka-python", ensure: deps.Python},
		{name: "old Python clients", ensure: deps.OldPython},
		{name: "confluent-kafka", ensure: deps.Confluent},
		{name: "pytest", ensure: deps.Pytest},
		{name: "kafkajs", ensure: func(ctx context.Context) (string, error) {
			_, modules, err := deps.Node(ctx)
			return modules, err
		}},
		{name: "Python serializers", ensure: deps.PythonSerializers},
		{name: "JavaScript serializers", ensure: deps.NodeSerializers},
		{name: "Chromium", ensure: deps.Chromium},
		{name: "axe-core", ensure: deps.Axe},
		{name: "PostgreSQL", ensure: postgres.Ensure},
		{name: "MIT Kerberos", ensure: kdc.Ensure},
		{name: "buildah", ensure: deps.Buildah, optional: true},
		{name: "Java 17", ensure: deps.Java17},
		{name: "Helm", ensure: deps.Helm},
		{name: "actionlint", ensure: deps.Actionlint},
		{name: "SeaweedFS", ensure: deps.SeaweedFS},
	}
	if long.Enabled() {
		list = append(list, dependency{name: "Kubernetes", ensure: deps.Kubernetes})
	}
	return list
}

func goPrograms() []dependency {
	list := []dependency{{name: "confluent-kafka-go", ensure: func(ctx context.Context) (string, error) {
		return deps.ConfluentGo(ctx, filepath.Join("clients", "admin", "confluent"))
	}}, {name: "Go serializers", ensure: func(ctx context.Context) (string, error) {
		return deps.ConfluentGo(ctx, filepath.Join("clients", "registry", "confluent"))
	}}}
	for name := range deps.Exporters() {
		list = append(list, dependency{name: name, optional: true, ensure: func(ctx context.Context) (string, error) {
			return deps.Exporter(ctx, name)
		}})
	}
	return list
}

func jarSets() []dependency {
	var list []dependency
	for _, set := range []maven.Set{maven.KafkaPrograms(), maven.Streams(), maven.Debezium(), maven.Protobuf(), maven.AvroConverter()} {
		list = append(list, dependency{name: set.Name, ensure: set.Ensure})
	}
	for _, set := range jars.All() {
		list = append(list, dependency{name: set.Name, ensure: set.Ensure})
	}
	return append(list, dependency{name: "archives of Java classes", ensure: maven.Archive, optional: true})
}
