package install

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gregor/compat/harness"
)

// TestComposeCluster runs the image's entry point three times, in the environments of compose.cluster.yaml. Free
// addresses on loopback stand for those of the containers.
func TestComposeCluster(t *testing.T) {
	file, err := os.ReadFile(filepath.Join(harness.CompatDir(t), "..", "compose.cluster.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	sh := newShell(t, "BINARY="+harness.Binary(t))
	text := strings.NewReplacer("0.0.0.0:9308", "127.0.0.1:0", "0.0.0.0:8081", "127.0.0.1:0").Replace(string(file))
	for node := 1; node <= 3; node++ {
		published := harness.FreeAddr(t)
		sh.env = append(sh.env, fmt.Sprintf("PUBLISHED%d=%s", node, published))
		text = strings.ReplaceAll(text, fmt.Sprintf("gregor-%d:19092", node), harness.FreeAddr(t))
		text = strings.ReplaceAll(text, fmt.Sprint("localhost:", 9091+node), published)
	}
	variables := func(part string) (lines string) {
		for _, m := range regexp.MustCompile(`(?m)^ +([A-Z_]+): (.*)$`).FindAllStringSubmatch(part, -1) {
			lines += m[1] + "=" + strings.Trim(m[2], `"`) + "\n"
		}
		return lines
	}
	parts := regexp.MustCompile(`(?m)^  gregor-\d:$`).Split(text, -1)
	for node, service := range parts[1:] {
		name := filepath.Join(sh.dir, fmt.Sprint(node+1, ".env"))
		if err := os.WriteFile(name, []byte(variables(parts[0])+variables(service)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	sh.run(t, `
		mkdir bin
		ln -s "$BINARY" bin/gregor
		pids=
		for node in 1 2 3; do
			env $(cat $node.env) KAFKA_HOST_NAME=127.0.0.1 KAFKA_DATA_DIR="$PWD/data-$node" ADDRESS_FILE=address-$node \
				"$CHECKOUT/cmd/gregor/packaging/entrypoint.sh" &
			pids="$pids $!"
		done
		check=$(sed -n 's/^HEALTHCHECK .* CMD //p' "$CHECKOUT/Dockerfile")
		for node in 1 2 3; do
			until test -s address-$node; do kill -0 $pids; sleep 0.1; done
			ADDRESS_FILE=address-$node sh -c "$check --wait"
		done

		ADDRESS=$PUBLISHED1
		produce
		echo '"string"' | gregor schema create greetings-value - -b "$ADDRESS" --timeout 1m
		ADDRESS=$PUBLISHED3
		consume
		gregor schema describe greetings-value -b "$ADDRESS" --timeout 1m | grep string
		until test -d data-1/greetings-0 -a -d data-2/greetings-0 -a -d data-3/greetings-0; do sleep 0.1; done
		until gregor cluster status -b "$ADDRESS" | grep 'survives the loss of 1 voter'; do sleep 0.1; done
		kill $pids
		for pid in $pids; do wait $pid; done`)
}

// TestComposeConsole checks that the files' settings open the console and the registry in a container.
func TestComposeConsole(t *testing.T) {
	newShell(t, "BINARY="+harness.Binary(t)).run(t, `
		for file in compose.yaml compose.cluster.yaml; do
			grep -F -e '- 127.0.0.1:9308:9308' "$CHECKOUT/$file"
			grep -F -e '- 127.0.0.1:8081:8081' "$CHECKOUT/$file"
			echo listeners=PLAINTEXT://:9092 >server.properties
			sed -n 's/^ *GREGOR_\([HR].*\): "*\([^"]*\)"*/gregor.\1=\2/p' "$CHECKOUT/$file" | tr A-Z_ a-z. >>server.properties
			"$BINARY" security check --config server.properties >report
			grep 'HTTP for the console' report
			grep 8081 report
		done`)
}

func TestSeveralVotersGetTheMatchingList(t *testing.T) {
	newShell(t, "BINARY="+harness.Binary(t)).run(t, `
		export KAFKA_CONTROLLER_QUORUM_VOTERS=1@a.invalid:9093,2@b.invalid:9093,3@c.invalid:9093
		port=${ADDRESS#*:}
		KAFKA_LISTENERS=PLAINTEXT://$ADDRESS KAFKA_DATA_DIR=data "$BINARY" serve --kafka-env 2>&1 |
			grep -F -e "that is a.invalid:$port,b.invalid:$port,c.invalid:$port"`)
}
