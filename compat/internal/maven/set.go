package maven

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"gregor/compat/harness"
)

// Maven and javac run for a few seconds, in which the JVM's optimizing compiler and parallel collector only cost CPU.
const (
	quickCompiler   = "-XX:TieredStopAtLevel=1"
	serialCollector = "-XX:+UseSerialGC"
)

// classesFolder holds, in the cache, the output of Compile.
const classesFolder = "classes"

// Set is a group of jars that is fetched and put on the class path together.
type Set struct {
	Name      string   // folder name in the cache
	Artifacts []string // group:name:version, or group:name:version:classifier

	excluded []string // groups that no artifact may bring along
}

// Ensure fetches the set unless it is there and returns its folder.
func (s Set) Ensure(ctx context.Context) (string, error) {
	var dir string
	err := harness.Once(s.Name, func(cache string) error {
		dir = filepath.Join(cache, "jars", s.Name)
		if _, err := os.Stat(filepath.Join(dir, ".done")); err == nil {
			return nil
		}
		if err := need("mvn", "java", "javac"); err != nil {
			return err
		}
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, "pom.xml"), s.pom(), 0o644); err != nil {
			return err
		}
		cmd := exec.CommandContext(ctx, "mvn", "-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory="+dir, "-DincludeScope=runtime")
		cmd.Dir = dir
		if os.Getenv("MAVEN_OPTS") == "" {
			cmd.Env = append(os.Environ(), "MAVEN_OPTS="+quickCompiler+" "+serialCollector)
		}
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("fetch %s from Maven: %w\n%s", s.Name, err, out)
		}
		return os.WriteFile(filepath.Join(dir, ".done"), nil, 0o644)
	})
	return dir, err
}

func (s Set) pom() []byte {
	// What the log4j of the oldest versions asks for is not on Maven and not needed.
	unused := []string{"com.sun.jmx", "com.sun.jdmk", "javax.jms"}
	var b bytes.Buffer
	b.WriteString(`<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>` +
		`<groupId>gregor.compat</groupId><artifactId>jars</artifactId><version>1</version><dependencies>`)
	for _, a := range s.Artifacts {
		p := strings.Split(a, ":")
		fmt.Fprintf(&b, `<dependency><groupId>%s</groupId><artifactId>%s</artifactId><version>%s</version>`, p[0], p[1], p[2])
		if len(p) > 3 {
			fmt.Fprintf(&b, `<classifier>%s</classifier>`, p[3])
		}
		b.WriteString(`<exclusions>`)
		for _, group := range append(unused, s.excluded...) {
			fmt.Fprintf(&b, `<exclusion><groupId>%s</groupId><artifactId>*</artifactId></exclusion>`, group)
		}
		b.WriteString(`</exclusions></dependency>`)
	}
	b.WriteString(`</dependencies></project>`)
	return b.Bytes()
}

// Compile compiles Java source files together against the set and returns the class path that runs them. The classes are
// kept in the cache under a name made of the sources' content.
func (s Set) Compile(ctx context.Context, sources ...string) (string, error) {
	dir, err := s.Ensure(ctx)
	if err != nil {
		return "", err
	}
	sum := sha256.New()
	for _, source := range sources {
		text, err := os.ReadFile(source)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(sum, "%d\n%s", len(text), text)
	}
	var classes string
	err = harness.Once("classes-"+s.Name, func(cache string) error {
		classes = filepath.Join(cache, classesFolder, s.Name+"-"+hex.EncodeToString(sum.Sum(nil)[:6]))
		if _, err := os.Stat(filepath.Join(classes, ".done")); err == nil {
			return nil
		}
		if err := os.MkdirAll(classes, 0o755); err != nil {
			return err
		}
		args := []string{"-J" + quickCompiler, "-J" + serialCollector, "-nowarn", "-d", classes, "-cp", dir + "/*"}
		if needsJava17(dir + "/*") {
			args = append(args, "--release", "17")
		}
		cmd := exec.CommandContext(ctx, "javac", append(args, sources...)...)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("javac %s against %s: %w\n%s", sources, s.Name, err, out)
		}
		return os.WriteFile(filepath.Join(classes, ".done"), nil, 0o644)
	})
	return classes + string(os.PathListSeparator) + dir + "/*", err
}

func need(programs ...string) error {
	for _, p := range programs {
		if _, err := exec.LookPath(p); err != nil {
			return fmt.Errorf("%s is not installed: on Debian `apt-get install default-jdk-headless maven`: %w", p, err)
		}
	}
	return nil
}
