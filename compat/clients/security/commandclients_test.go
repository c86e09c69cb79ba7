package security

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gregor/compat/deps"
	"gregor/compat/harness"
	"gregor/compat/jars"
)

// results runs a program that prints a line for each job: "result", the topic and the result, with tabs between them.
func results(t *testing.T, cmd *exec.Cmd) map[string]string {
	t.Helper()
	byTopic := map[string]string{}
	for line := range strings.Lines(output(t, cmd)) {
		if fields := strings.SplitN(strings.TrimSpace(line), "\t", 3); len(fields) == 3 && fields[0] == "result" {
			byTopic[fields[1]] = fields[2]
		}
	}
	return byTopic
}

func java(version string) func(*testing.T, []job) map[string]string {
	return func(t *testing.T, jobs []job) map[string]string {
		classPath, err := jars.Tools(version).Compile(t.Context(), filepath.Join(harness.CompatDir(t), "java", "Logins.java"))
		must(t, err)
		old := strings.HasPrefix(version, "0.")
		if old {
			dir, err := jars.JAXB().Ensure(t.Context())
			must(t, err)
			classPath += string(os.PathListSeparator) + dir + "/*"
		}
		files := newFolder(t)
		var paths []string
		for _, j := range jobs {
			wait := patience.Milliseconds()
			if j.Refused && old {
				wait = 4000 // these versions take a refusal for a broker that is down, and try until the time is up
			}
			paths = append(paths, files.write(j.Topic, append(j.properties(), "job.topic="+j.Topic,
				fmt.Sprint("job.records=", j.Records), fmt.Sprint("job.pause.ms=", j.PauseMs), fmt.Sprint("max.block.ms=", wait))...))
		}
		ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
		defer cancel()
		cmd := jars.Java(ctx, classPath, "Logins", paths...)
		cmd.Env = jobs[0].kerberos.environment()
		return results(t, cmd)
	}
}

// script prepares a script of testdata. It gets the jobs on standard input, and runs in the authority's folder.
func script(t *testing.T, interpreter, name string, jobs []job) *exec.Cmd {
	t.Helper()
	input, err := json.Marshal(jobs)
	must(t, err)
	cmd := exec.CommandContext(bounded(t), interpreter, filepath.Join(harness.CompatDir(t), "clients", "security", "testdata", name))
	cmd.Dir, cmd.Stdin = jobs[0].ca.dir, bytes.NewReader(input)
	cmd.Env = append(os.Environ(), "PYTHONDONTWRITEBYTECODE=1") // or importing jobs.py leaves a folder in testdata
	return cmd
}

func runPython(t *testing.T, jobs []job) map[string]string {
	python, err := deps.Python(t.Context())
	must(t, err)
	return results(t, script(t, python, "logins_python.py", jobs))
}

func runConfluent(t *testing.T, jobs []job) map[string]string {
	python, err := deps.Confluent(t.Context())
	must(t, err)
	return results(t, script(t, python, "logins_confluent.py", jobs))
}

func runKafkaJS(t *testing.T, jobs []job) map[string]string {
	node, modules, err := deps.Node(t.Context())
	must(t, err)
	cmd := script(t, node, "logins_kafkajs.js", jobs)
	cmd.Env = append(cmd.Env, "NODE_PATH="+modules)
	return results(t, cmd)
}

func runKcat(t *testing.T, jobs []job) map[string]string {
	kcat, err := deps.Kcat(t.Context())
	must(t, err)
	return runEach(t, jobs, func(ctx context.Context, j job) error {
		run := func(input string, args ...string) (string, error) {
			cmd := exec.CommandContext(ctx, kcat, append(kcatFlags(j), args...)...)
			cmd.Env = j.kerberos.environment()
			var stderr strings.Builder
			cmd.Stdin, cmd.Stderr = strings.NewReader(input), &stderr
			out, err := cmd.Output()
			if err != nil {
				return "", fmt.Errorf("%w: %s", err, &stderr)
			}
			return string(out), nil
		}
		var lines strings.Builder
		for n := range j.Records {
			lines.WriteString(value(n) + "\n")
		}
		if _, err := run(lines.String(), "-P"); err != nil {
			return err
		}
		got, err := run("", "-C", "-o", "beginning", "-c", fmt.Sprint(j.Records))
		if err == nil && got != lines.String() {
			return fmt.Errorf("read %d bytes that differ from the %d written", len(got), lines.Len())
		}
		return err
	})
}

func kcatFlags(j job) []string {
	settings := []string{"security.protocol=" + j.Protocol, "ssl.ca.location=" + j.ca.path("ca.crt")}
	switch {
	case j.Certificate != "":
		settings = append(settings, "ssl.certificate.location="+j.ca.path(j.Certificate+".crt"),
			"ssl.key.location="+j.ca.path(j.Certificate+".key"))
	case j.Mechanism == bearer:
		settings = append(settings, "sasl.mechanism="+bearer, "enable.sasl.oauthbearer.unsecure.jwt=true",
			fmt.Sprintf("sasl.oauthbearer.config=principal=%s scope=%s", j.User, j.Password))
	case j.Mechanism == gssapi: // with the tickets of KRB5CCNAME, and without running kinit
		settings = append(settings, "sasl.kerberos.min.time.before.relogin=0", "sasl.kerberos.kinit.cmd=true")
	case j.Mechanism != "":
		settings = append(settings, "sasl.mechanism="+j.Mechanism, "sasl.username="+j.User, "sasl.password="+j.Password)
	}
	flags := []string{"-b", j.Addr, "-t", j.Topic, "-p", "0", "-m", fmt.Sprint(patience.Seconds())}
	for _, setting := range settings {
		flags = append(flags, "-X", setting)
	}
	return flags
}
