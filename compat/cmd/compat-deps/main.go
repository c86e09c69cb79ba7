// Command compat-deps installs everything the compat tests need, so that a later run needs no network.
package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"gregor/compat/deps"
	"gregor/compat/internal/maven"
	"gregor/compat/internal/postgres"
	"gregor/compat/jars"
)

func main() {
	if err := install(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, "compat-deps:", err)
		os.Exit(1)
	}
}

func install(ctx context.Context) error {
	kcat, err := deps.Kcat(ctx)
	if err != nil {
		return err
	}
	fmt.Println("kcat:", kcat)
	burrow, err := deps.Burrow(ctx)
	if err != nil {
		return err
	}
	fmt.Println("Burrow:", burrow)
	mkfs, err := deps.XFS(ctx)
	if err != nil {
		mkfs = "left out: " + err.Error() // only root can run the tests that need it
	}
	fmt.Println("mkfs.xfs:", mkfs)
	promtool, err := deps.Promtool(ctx)
	if err != nil {
		return err
	}
	fmt.Println("promtool:", promtool)
	python, err := deps.Python(ctx)
	if err != nil {
		return err
	}
	fmt.Println("kafka-python:", python)
	confluent, err := deps.Confluent(ctx)
	if err != nil {
		return err
	}
	fmt.Println("confluent-kafka:", confluent)
	program, err := deps.ConfluentGo(ctx, filepath.Join("clients", "admin", "confluent"))
	if err != nil {
		return err
	}
	fmt.Println("confluent-kafka-go:", program)
	for name := range deps.Exporters() {
		path, err := deps.Exporter(ctx, name)
		if err != nil {
			path = "left out: " + err.Error() // its test says so too
		}
		fmt.Println(name+":", path)
	}
	_, modules, err := deps.Node(ctx)
	if err != nil {
		return err
	}
	fmt.Println("kafkajs:", modules)
	chromium, err := deps.Chromium(ctx)
	if err != nil {
		return err
	}
	fmt.Println("Chromium:", chromium)
	axe, err := deps.Axe(ctx)
	if err != nil {
		return err
	}
	fmt.Println("axe-core:", axe)
	postgresBin, err := postgres.Ensure(ctx)
	if err != nil {
		return err
	}
	fmt.Println("PostgreSQL:", postgresBin)
	for _, set := range []maven.Set{maven.KafkaPrograms(), maven.Debezium()} {
		dir, err := set.Ensure(ctx)
		if err != nil {
			return err
		}
		fmt.Println(set.Name+":", dir)
	}
	for _, set := range jars.All() {
		dir, err := set.Ensure(ctx)
		if err != nil {
			return err
		}
		fmt.Println(set.Name+":", dir)
	}
	return nil
}
