package main

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// TestCommandsInTheManual looks up the commands and long flags of all examples. Package compat/product/manual runs only
// those that are transcripts.
func TestCommandsInTheManual(t *testing.T) {
	root := rootCommand(streams{out: io.Discard, err: io.Discard})
	root.InitDefaultCompletionCmd()
	manual := os.DirFS("../../docs")
	err := fs.WalkDir(manual, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".md" {
			return err
		}
		text, err := fs.ReadFile(manual, name)
		for _, line := range commandLines(string(text)) {
			if err := lookUpCommand(root, strings.Fields(line)); err != nil {
				t.Errorf("%s shows gregor %s: %v", name, line, err)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// commandLines returns the arguments of each gregor command in the code of a page.
func commandLines(page string) (lines []string) {
	page = regexp.MustCompile("(?s)```sh\n.*?```").ReplaceAllStringFunc(page, func(block string) string {
		return strings.ReplaceAll(block, "\n", "\n$ ")
	})
	command := regexp.MustCompile("(?m)(?:`|^\\$ +|^ {4,7})gregor ([a-z][^`|#;&)\n]*)")
	for _, m := range command.FindAllStringSubmatch(page, -1) {
		lines = append(lines, m[1])
	}
	return lines
}

func lookUpCommand(root *cobra.Command, args []string) error {
	c, rest, err := root.Find(args)
	if err != nil {
		return err
	}
	if c.HasSubCommands() && len(rest) > 0 && !strings.HasPrefix(rest[0], "-") {
		return fmt.Errorf("%s has no command %s", c.CommandPath(), rest[0])
	}
	for _, arg := range rest {
		flag, _, _ := strings.Cut(arg, "=")
		if name, long := strings.CutPrefix(flag, "--"); long && name != "help" && c.Flag(name) == nil {
			return fmt.Errorf("%s has no flag %s", c.CommandPath(), flag)
		}
	}
	return nil
}
