package postgres

import (
	"crypto/rand"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"gregor/compat/harness"
)

// User names both the superuser and the database of a Server.
const User = "postgres"

// nobody is the user and group that runs the server for root, because PostgreSQL refuses to run as root.
const nobody = 65534

// Server is a PostgreSQL on a free port of 127.0.0.1, with logical decoding turned on.
type Server struct {
	Host, Port, Password string

	tb   testing.TB
	root string // what ensureRoot returned, or a copy of it
	dir  string
}

// Start creates a database cluster in a temporary folder, and waits until it accepts connections. The end of the test
// stops it.
func Start(tb testing.TB) *Server {
	tb.Helper()
	s := &Server{Password: rand.Text(), tb: tb}
	s.Host, s.Port, _ = net.SplitHostPort(harness.FreeAddr(tb))
	s.prepare()
	data, log := filepath.Join(s.dir, "data"), filepath.Join(s.dir, "log")
	s.run("", "initdb", "--pgdata", data, "--username", User, "--auth", "scram-sha-256", "--pwfile", "password",
		"--no-sync", "--no-locale", "--encoding", "UTF8")
	tb.Cleanup(func() {
		if tb.Failed() {
			text, _ := os.ReadFile(log)
			tb.Logf("PostgreSQL's log:\n%s", text)
		}
		s.run("", "pg_ctl", "stop", "--pgdata", data, "--mode", "immediate")
	})
	settings := []string{"--listen_addresses=" + s.Host, "--port=" + s.Port, "--unix_socket_directories=",
		"--wal_level=logical", "--fsync=off", "--jit=off", "--shared_buffers=16MB"}
	s.run("", "pg_ctl", "start", "--pgdata", data, "--log", log, "--timeout", "180", "-o", strings.Join(settings, " "))
	return s
}

// prepare creates the server's folder. It is not below tb.TempDir, which only the user of the test may enter.
func (s *Server) prepare() {
	s.tb.Helper()
	var err error
	s.root, err = ensureRoot(s.tb.Context())
	s.must(err)
	s.dir, err = os.MkdirTemp("", "gregor-postgres-")
	s.must(err)
	s.tb.Cleanup(func() { s.must(os.RemoveAll(s.dir)) })
	s.must(os.WriteFile(filepath.Join(s.dir, "password"), []byte(s.Password), 0o600))
	if os.Geteuid() != 0 {
		return
	}
	if s.root != "/" { // other users cannot read root's cache folder
		copied := filepath.Join(s.dir, "root")
		s.must(os.CopyFS(copied, os.DirFS(s.root)))
		s.root = copied
	}
	s.must(filepath.WalkDir(s.dir, func(path string, _ os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, nobody, nobody)
	}))
}

// Exec runs SQL statements, each in a transaction of its own, and returns the rows that they print.
func (s *Server) Exec(sql string) string {
	s.tb.Helper()
	return s.run(sql, "psql", "--host", s.Host, "--port", s.Port, "--username", User, "--no-psqlrc", "--quiet",
		"--tuples-only", "--no-align", "--set", "ON_ERROR_STOP=1")
}

func (s *Server) run(input, program string, args ...string) string {
	s.tb.Helper()
	cmd := exec.Command(filepath.Join(binDir(s.root), program), args...)
	cmd.Dir, cmd.Stdin = s.dir, strings.NewReader(input)
	// The user's own PG variables are left out, because they could name another server.
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "PGPASSWORD=" + s.Password}
	if s.root != "/" {
		lib, _ := filepath.Glob(filepath.Join(s.root, "lib/*-linux-*"))
		usrLib, _ := filepath.Glob(filepath.Join(s.root, "usr/lib/*-linux-*"))
		cmd.Env = append(cmd.Env, "LD_LIBRARY_PATH="+strings.Join(slices.Concat(lib, usrLib), ":"))
	}
	if os.Geteuid() == 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	}
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.tb.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (s *Server) must(err error) {
	s.tb.Helper()
	if err != nil {
		s.tb.Fatal(err)
	}
}
