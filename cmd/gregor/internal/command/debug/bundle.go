package debug

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/cmd/gregor/internal/term/terminal"
)

// bundle is the content of an archive. Only add may be called concurrently.
type bundle struct {
	mu    sync.Mutex
	files map[string][]byte
	// failed has the names of the missing files under their reason.
	failed map[string][]string
}

// add adds a file, or notes why it is missing. A []byte is stored as it is, a string as text, and the rest as JSON.
func (b *bundle) add(name string, content any, err error) {
	var data []byte
	if err == nil {
		data, err = encode(content)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if err != nil {
		reason := hideInURLs(err.Error())
		b.failed[reason] = append(b.failed[reason], name)
		return
	}
	b.files[name] = data
}

func encode(content any) ([]byte, error) {
	switch content := content.(type) {
	case []byte:
		return content, nil
	case string:
		return []byte(hideInURLs(content)), nil
	}
	data, err := json.MarshalIndent(content, "", "  ")
	return []byte(hideInURLs(string(data)) + "\n"), err
}

// hideInURLs removes the login and the query from each URL. A broker hides the settings that are passwords, but the URL
// of an identity provider is none, and may still hold one. The patterns keep JSON valid.
func hideInURLs(text string) string {
	const char = `(?:[^\s"\\]|\\u)`
	text = regexp.MustCompile(`://`+char+`*@`).ReplaceAllString(text, "://[hidden]@")
	return regexp.MustCompile(`(://`+char+`*?\?)`+char+`+`).ReplaceAllString(text, "${1}[hidden]")
}

// missing returns one line for each reason why files are missing.
func (b *bundle) missing() []string {
	lines := []string{}
	for reason, names := range b.failed {
		slices.Sort(names)
		lines = append(lines, strings.Join(names, ", ")+": "+reason)
	}
	slices.Sort(lines)
	return lines
}

func (b *bundle) write(path string) error {
	if missing := b.missing(); len(missing) > 0 {
		b.files["missing.txt"] = []byte(strings.Join(missing, "\n") + "\n")
	}
	var out bytes.Buffer
	archive := zip.NewWriter(&out)
	for _, name := range slices.Sorted(maps.Keys(b.files)) {
		w, err := archive.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: time.Now()})
		if err != nil {
			return err
		}
		if _, err := w.Write(b.files[name]); err != nil {
			return err
		}
	}
	if err := archive.Close(); err != nil {
		return err
	}
	draft, err := terminal.PreparePrivateFile(path, out.Bytes(), false)
	if err != nil {
		return err
	}
	defer draft.Discard()
	return draft.Publish()
}
