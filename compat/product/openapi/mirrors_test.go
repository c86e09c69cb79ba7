package openapi

import (
	"os"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/compat/harness"
)

func (s session) useMirrors() {
	source, file := harness.Start(s.t, harness.Config{}), filepath.Join(s.t.TempDir(), "source.properties")
	_, err := kadm.NewClient(source.Client(s.t)).CreateTopic(s.t.Context(), 1, 1, nil, "copied")
	must(s.t, err)
	must(s.t, os.WriteFile(file, []byte("bootstrap.servers="+source.Addr()), 0o600))
	args := []string{"mirror", "create", "old", "--source", file, "--topics", "copied", "-F", s.adminFile}
	if code, output := harness.RunArgs(s.t, harness.Binary(s.t), args, patience); code != 0 {
		s.t.Fatalf("gregor %q: %s", args, output)
	}
	s.get("/mirrors?sort=-lag", 200)
	s.get("/mirrors?limit=0", 400)
}
