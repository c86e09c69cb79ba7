package kdc

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
)

// Realm is the realm of all principals.
const Realm = "GREGOR.TEST"

const clientSettings = `[libdefaults]
 default_realm = %[1]s
 dns_lookup_kdc = false
 dns_lookup_realm = false
 dns_canonicalize_hostname = false
 qualify_shortname = ""
 rdns = false
 %[3]s
[realms]
 %[1]s = {
  kdc = %[2]s
 }
`

const serverSettings = `[realms]
 %[1]s = {
  kdc_listen = %[2]s
  kdc_tcp_listen = %[2]s
  database_name = %[3]s/database
  key_stash_file = %[3]s/stash
  default_principal_flags = +preauth
 }
[dbmodules]
 db_module_dir = %[4]s/krb5/plugins/kdb
[logging]
 default = FILE:%[3]s/kdc.log
`

// Server is a KDC that keeps its address and its principals when it is stopped and started again.
type Server struct {
	Addr   string
	Config string // the path of krb5.conf

	dir             string
	root, libraries string // of the unpacked packages
	process         *exec.Cmd
}

// Start creates the realm and starts its KDC.
func Start(tb testing.TB) *Server {
	tb.Helper()
	root, err := Ensure(tb.Context())
	if err != nil {
		tb.Fatal(err)
	}
	plugins, _ := filepath.Glob(filepath.Join(root, "usr/lib/*/krb5"))
	if len(plugins) == 0 {
		tb.Fatalf("%s lacks the plugins of the KDC; delete it", root)
	}
	s := &Server{Addr: harness.FreeAddr(tb), dir: tb.TempDir(), root: root, libraries: filepath.Dir(plugins[0])}
	s.Config = s.ConfigWith(tb, "")
	write(tb, s.dir+"/kdc.conf", fmt.Sprintf(serverSettings, Realm, s.Addr, s.dir, s.libraries))
	s.run(tb, "sbin/kdb5_util", "create", "-s", "-P", "master")
	tb.Cleanup(s.Stop)
	s.Up(tb)
	return s
}

// ConfigWith returns the path of another krb5.conf, which has one more line in [libdefaults].
func (s *Server) ConfigWith(tb testing.TB, line string) string {
	path := filepath.Join(tb.TempDir(), "krb5.conf")
	write(tb, path, fmt.Sprintf(clientSettings, Realm, s.Addr, line))
	return path
}

// Up starts the stopped KDC and waits until it listens.
func (s *Server) Up(tb testing.TB) {
	tb.Helper()
	cmd := s.command(tb, "sbin/krb5kdc", "-n")
	if err := cmd.Start(); err != nil {
		tb.Fatal(err)
	}
	s.process = cmd
	poll.Until(tb, poll.Limit, func() error {
		conn, err := net.Dial("tcp", s.Addr)
		if err != nil {
			log, _ := os.ReadFile(s.dir + "/kdc.log")
			return fmt.Errorf("the KDC does not listen: %w\n%s", err, log)
		}
		return conn.Close()
	})
}

// Stop kills the KDC, if it runs.
func (s *Server) Stop() {
	if s.process != nil {
		_ = s.process.Process.Kill() // the end of the test may have killed it already
		_ = s.process.Wait()
		s.process = nil
	}
}

// Env returns the variables that point a program at this realm. Its default keytab and ticket cache do not exist.
func (s *Server) Env() []string {
	return []string{
		"KRB5_CONFIG=" + s.Config, "KRB5CCNAME=" + s.dir + "/no-tickets", "KAFKA_OPTS=",
		"KRB5_KTNAME=" + s.dir + "/no-keytab", "KRB5_CLIENT_KTNAME=" + s.dir + "/no-keytab",
		"LD_LIBRARY_PATH=" + s.libraries + ":" + filepath.Join(s.root, "lib", filepath.Base(s.libraries)),
		"SASL_PATH=" + s.libraries + "/sasl2",
	}
}

// Admin runs a command of kadmin.
func (s *Server) Admin(tb testing.TB, args ...string) {
	tb.Helper()
	s.run(tb, "sbin/kadmin.local", args...)
}

// Add creates a principal and returns the path of its keytab.
func (s *Server) Add(tb testing.TB, principal string) string {
	tb.Helper()
	keytab := filepath.Join(tb.TempDir(), "keytab")
	s.Admin(tb, "addprinc", "-randkey", principal)
	s.Admin(tb, "ktadd", "-k", keytab, principal)
	return keytab
}

// Kinit logs in with a keytab, and returns the path of the new ticket cache.
func (s *Server) Kinit(tb testing.TB, principal, keytab string) string {
	tb.Helper()
	cache := filepath.Join(tb.TempDir(), "tickets")
	s.run(tb, "bin/kinit", "-c", cache, "-k", "-t", keytab, principal)
	return cache
}

func (s *Server) command(tb testing.TB, program string, args ...string) *exec.Cmd {
	path := filepath.Join(s.root, "usr", program)
	if _, err := os.Stat(path); err != nil {
		path += ".mit" // where Debian lets users choose between MIT's tools and Heimdal's
	}
	cmd := exec.CommandContext(tb.Context(), path, args...)
	cmd.Env = append(s.Env(), "KRB5_KDC_PROFILE="+s.dir+"/kdc.conf")
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

func (s *Server) run(tb testing.TB, program string, args ...string) {
	tb.Helper()
	if out, err := s.command(tb, program, args...).CombinedOutput(); err != nil {
		tb.Fatalf("%s %s: %v\n%s", program, strings.Join(args, " "), err, out)
	}
}

func write(tb testing.TB, path, text string) {
	tb.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		tb.Fatal(err)
	}
}
