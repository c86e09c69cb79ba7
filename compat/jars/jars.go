package jars

import (
	"context"
	"os/exec"
	"slices"
	"strings"

	"gregor/compat/internal/maven"
)

// Newest is the newest version of Apache Kafka that the tests and the benchmark run.
const Newest = "4.4.0"

// Set is a group of jars that is fetched and put on the class path together.
type Set struct {
	Name     string   // folder name in the cache
	artifact []string // group:name:version, or group:name:version:classifier
}

// Clients is kafka-clients of one version with its codecs and a silent logger: what a Java application has.
func Clients(version string) Set {
	return Set{"kafka-clients-" + version, []string{"org.apache.kafka:kafka-clients:" + version, "org.slf4j:slf4j-nop:1.7.36"}}
}

// Tools is the broker's jar of one version, from 0.8.2.2 on, with all it needs: the command line tools, the clients and,
// before 1.0, the Scala clients.
func Tools(version string) Set {
	artifacts := []string{"org.apache.kafka:kafka_" + scala(version) + ":" + version}
	if hasPrefix(version, "2.8.", "3.", "4.") {
		artifacts = append(artifacts, "org.apache.kafka:kafka-tools:"+version)
	}
	if hasPrefix(version, "2.1.") { // its own client of ZooKeeper cannot connect on Java 17
		artifacts = append(artifacts, "org.apache.zookeeper:zookeeper:3.5.7")
	}
	return Set{"kafka-tools-" + version, artifacts}
}

// StreamsTest is Kafka Streams with its smoke test, which 4.3.1 was the last to publish.
func StreamsTest() Set {
	return Set{"kafka-streams-test-4.3.1", []string{"org.apache.kafka:kafka-streams:4.3.1", "org.apache.kafka:kafka-streams:4.3.1:test",
		"org.apache.kafka:kafka-clients:4.3.1:test", "org.slf4j:slf4j-nop:1.7.36"}}
}

// JAXB has the base64 codec that SCRAM in the clients before 1.0 takes from the JDK, which lost it in Java 11.
func JAXB() Set { return Set{"jaxb-api-2.3.1", []string{"javax.xml.bind:jaxb-api:2.3.1"}} }

// Logger prints what any version of Kafka logs, if it comes first on the class path.
func Logger() Set { return Set{"slf4j-simple-1.7.36", []string{"org.slf4j:slf4j-simple:1.7.36"}} }

// Avro is Apache Avro's library.
func Avro() Set { return Set{"avro-1.12.2", []string{"org.apache.avro:avro:1.12.2"}} }

// JUnit is JUnit 5 with its launcher, and kafka-clients.
func JUnit() Set {
	const launcher = "org.junit.platform:junit-platform-console-standalone:1.13.4"
	return Set{"junit-5.13.4", append(Clients(Newest).artifact, launcher)}
}

// SystemTests is what Kafka's own system tests run of one version before 2.8: VerifiableProducer and VerifiableConsumer.
func SystemTests(version string) Set {
	return Set{"kafka-system-tests-" + version, []string{"org.apache.kafka:kafka-tools:" + version}}
}

// scala is the Scala version in the name of a Kafka version's broker jar.
func scala(version string) string {
	switch {
	case hasPrefix(version, "0."):
		return "2.11"
	case hasPrefix(version, "1.", "2.0.", "2.1.", "2.2.", "2.3.", "2.4."):
		return "2.12"
	default:
		return "2.13"
	}
}

func hasPrefix(s string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(s, p) })
}

// Versions are the Kafka versions whose clients and tools the tests run, oldest first. Those before 3.9 run on
// Java 17.
func Versions() []string {
	return []string{"0.8.2.2", "0.9.0.1", "0.10.2.2", "0.11.0.3", "1.1.1", "2.0.1", "2.4.1", "2.8.2", "3.9.1", Newest}
}

// All lists every set the tests use.
func All() []Set {
	sets := []Set{JAXB(), Logger(), Avro(), JUnit()}
	for _, version := range slices.Compact(slices.Sorted(slices.Values(append(GroupVersions(), TxnVersions()...)))) {
		sets = append(sets, Clients(version))
	}
	for _, version := range Versions() {
		sets = append(sets, Tools(version))
	}
	for _, version := range []string{"0.10.2.2", "1.1.1"} {
		sets = append(sets, SystemTests(version))
	}
	return sets
}

// GroupVersions are the versions of kafka-clients whose consumers join groups in the tests, oldest first.
func GroupVersions() []string {
	return []string{"0.9.0.1", "0.10.2.2", "1.1.1", "2.8.2", "3.9.1", Newest}
}

// TxnVersions are the versions of kafka-clients whose transactional producers run in the tests, oldest first.
func TxnVersions() []string { return []string{"0.11.0.3", "2.8.2", "3.9.1", Newest} }

// Ensure fetches the set unless it is there and returns its folder.
func (s Set) Ensure(ctx context.Context) (string, error) {
	return maven.Set{Name: s.Name, Artifacts: s.artifact}.Ensure(ctx)
}

// Compile compiles Java source files together against the set and returns the class path that runs them. The classes
// are kept in the cache under a name made of the sources' content.
func (s Set) Compile(ctx context.Context, sources ...string) (string, error) {
	return maven.Set{Name: s.Name, Artifacts: s.artifact}.Compile(ctx, sources...)
}

// Java prepares a run of a class; opts start the JVM small and quick, since the tests' processes are short.
func Java(ctx context.Context, classPath, class string, args ...string) *exec.Cmd {
	java, err := maven.JavaFor(ctx, classPath)
	if err != nil {
		return &exec.Cmd{Path: "java", Args: []string{"java"}, Err: err}
	}
	opts := []string{
		"-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xshare:auto",
		"-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote", // -noverify, without its warning
	}
	opts = append(opts, maven.ClassOptions(java, classPath, class)...)
	opts = append(opts, class)
	return exec.CommandContext(ctx, java, append(opts, args...)...)
}
