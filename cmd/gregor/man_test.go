package main

import (
	"cmp"
	"flag"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
)

var manDir = flag.String("man-dir", "", "directory in which TestManPages leaves the pages")

// TestManPages also writes the pages for `make package`. As a test, the generator stays out of the binary.
func TestManPages(t *testing.T) {
	dir := cmp.Or(*manDir, t.TempDir())
	root := rootCommand(streams{out: io.Discard, err: io.Discard})
	root.DisableAutoGenTag = true
	helpToMarkdown(root)
	header := &doc.GenManHeader{Section: "1", Source: "gregor " + moduleVersion(), Manual: "gregor manual"}
	if err := doc.GenManTree(root, header, dir); err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(dir, "gregor-serve.1"))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"--data-dir", "GREGOR_LOG_RETENTION_MS", "KAFKA_CFG_ or KAFKA_"} {
		if !strings.Contains(string(page), want) {
			t.Errorf("the page of serve lacks %q:\n%s", want, page)
		}
	}
}

// helpToMarkdown protects the descriptions, which are plain text, from a generator that reads them as Markdown.
func helpToMarkdown(c *cobra.Command) {
	paragraphs := strings.Split(c.Long, "\n\n")
	for i, p := range paragraphs {
		if strings.Contains("\n"+p, "\n  ") { // a list or a table
			paragraphs[i] = "```\n" + p + "\n```"
		} else {
			paragraphs[i] = strings.NewReplacer(`\`, `\\`, "_", `\_`, "*", `\*`, "<", `\<`).Replace(p)
		}
	}
	c.Long = strings.Join(paragraphs, "\n\n")
	for _, sub := range c.Commands() {
		helpToMarkdown(sub)
	}
}
