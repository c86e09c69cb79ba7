package console

import (
	"html"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/compat/harness"
)

// pasteCommands collects the commands of every page that links lead to, and pastes each into a shell.
func pasteCommands(t *testing.T, origin, kafkaAddress string) {
	commands := commandsOfPages(t, origin)
	if len(commands) < 2 {
		t.Fatalf("the pages offer only %q", commands)
	}
	binary, err := filepath.Abs(harness.Binary(t))
	check(t, err)
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "order.avsc"), []byte(`"int"`), 0o600))
	for _, command := range commands {
		if !strings.Contains(command, " -b "+kafkaAddress) {
			t.Errorf("%s does not name this cluster", command)
			continue
		}
		// A listener stands in for the broker, so that the command neither changes anything nor waits for records.
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		check(t, err)
		command = strings.ReplaceAll(command, " -b "+kafkaAddress, " -b "+listener.Addr().String())
		shell := exec.Command("bash", "-c", `gregor() { exec "$0" "$@"; }; `+command, binary)
		var output strings.Builder
		shell.Dir, shell.Stderr = dir, &output
		check(t, shell.Start())
		ended := make(chan error)
		go func() {
			err := shell.Wait()
			listener.Close()
			ended <- err
		}()
		conn, refused := listener.Accept()
		if refused == nil {
			conn.Close()
			listener.Close()
			_ = shell.Process.Kill() // it may have ended
		}
		if err := <-ended; refused != nil {
			t.Errorf("%s does not connect: %v\n%s", command, err, &output)
		}
	}
}

func commandsOfPages(t *testing.T, origin string) []string {
	links := regexp.MustCompile(`<a [^>]*href="(/[^"?#]*)"`)
	code := regexp.MustCompile(`<code>((?:[^<]* \| )?gregor [^<]*)</code>`)
	commands, seen := map[string]bool{}, map[string]bool{"/": true}
	for paths := []string{"/"}; len(paths) > 0; paths = paths[1:] {
		response, err := http.Get(origin + paths[0])
		check(t, err)
		page, err := io.ReadAll(response.Body)
		response.Body.Close()
		check(t, err)
		for _, match := range code.FindAllSubmatch(page, -1) {
			commands[html.UnescapeString(string(match[1]))] = true
		}
		for _, match := range links.FindAllSubmatch(page, -1) {
			path := html.UnescapeString(string(match[1]))
			if !seen[path] && !strings.HasPrefix(path, "/api/") {
				seen[path], paths = true, append(paths, path)
			}
		}
	}
	delete(commands, "gregor serve")
	delete(commands, "gregor mirror create --help")
	return slices.Sorted(maps.Keys(commands))
}
