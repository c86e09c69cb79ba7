package protection

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode"

	"gregor/broker/config"
	"gregor/broker/meta"
	"gregor/log/vfs"
)

const (
	acls      = authorizerKey + "=" + config.StandardAuthorizer + "\n"
	allow     = allowKey + "=true\n"
	sasl      = "listeners=SASL_SSL://:1\n"
	open      = "listeners=PLAINTEXT://:1\n"
	mutual    = "listeners=SSL://:1\nssl.client.auth=required\n"
	mixed     = "listeners=PLAINTEXT://:1,SSL://:2\nssl.client.auth=required\n"
	general   = "listeners=SSL://:1\nssl.client.auth=none\n"
	disguised = open + protocolsKey + "=PLAINTEXT:SASL_SSL\n"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// settings reads the text of a file. A line "ORIGIN|KEY=VALUE" is a stronger layer.
func settings(t *testing.T, text string) *config.Server {
	t.Helper()
	var layers []config.Layer
	var file strings.Builder
	for line := range strings.Lines(text) {
		if origin, pair, found := strings.Cut(line, "|"); found {
			layer, err := config.Settings(origin, []string{pair})
			must(t, err)
			layers = append(layers, layer)
		} else {
			file.WriteString(line)
		}
	}
	path := filepath.Join(t.TempDir(), "server.properties")
	must(t, os.WriteFile(path, []byte(file.String()), 0o600))
	layer, err := config.ReadFile(path)
	must(t, err)
	conf, _, err := config.NewServer(append(layers, layer)...)
	must(t, err)
	return conf
}

func packagedFile(t *testing.T) string {
	text, err := os.ReadFile("../../../../cmd/gregor/packaging/server.properties")
	must(t, err)
	return string(text)
}

func TestRefusalsAndTheirAdvice(t *testing.T) {
	t.Setenv("EMPTY", "")
	const provider = "config.providers=env\nconfig.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n"
	for name, c := range map[string]struct{ before, after, want string }{
		"no file":              {sasl + acls, "", "an authorizer, encryption on PLAINTEXT://127.0.0.1:9092 and logins on"},
		"no file after allow":  {acls + allow, "", "--config was forgotten"},
		"lost authorizer":      {sasl + acls, sasl, "authorizer.class.name was removed or mistyped"},
		"empty variable":       {sasl + acls + allow, sasl + "environment|" + authorizerKey + "=", "is empty (environment)"},
		"empty reference":      {sasl + acls, sasl + provider + authorizerKey + "=${env:EMPTY}", "config provider"},
		"--listen":             {sasl, sasl + "flags|" + open, "in place of --listen"},
		"further --listen":     {sasl, "flags|listeners=SASL_SSL://:1,PLAINTEXT://:2", "logins on PLAINTEXT://:2"},
		"the package's file":   {sasl, packagedFile(t), "replaced"},
		"that of release 0.6":  {sasl, strings.Repeat("#\n", 8) + "listeners=" + defaultListener, "PLAINTEXT://localhost:9092"},
		"only partly secured":  {mixed, "", "logins on PLAINTEXT"},
		"lost client auth":     {mixed, "listeners=PLAINTEXT://:1,SSL://:2", "client certificates on SSL://:2"},
		"lost exception":       {general + "listener.name.ssl.ssl.client.auth=required", general, "ssl.ssl.client.auth was"},
		"lost second factor":   {sasl + "listener.name.sasl_ssl.ssl.client.auth=required", sasl, "client certificates"},
		"renamed listener":     {mutual, "listeners=A://:1\n" + protocolsKey + "=A:SSL", "listener.name.a.ssl.client.auth=none"},
		"lost map":             {disguised, open, protocolsKey + "=PLAINTEXT:PLAINTEXT"},
		"only logins given up": {sasl + acls, open, "lack an authorizer;"},
		"only ACLs given up":   {sasl + acls, authorizerKey + "=", "lack encryption"},
	} {
		t.Run(name, func(t *testing.T) {
			remembered := Of(settings(t, c.before))
			err := remembered.Check(settings(t, c.after))
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Fatalf("got %v, want %q", err, c.want)
			}
			advice := err.Error()[strings.LastIndex(err.Error(), ": ")+2:]
			followed := "--set|" + strings.ReplaceAll(advice, " ", "\n--set|") + "\n" + c.after
			must(t, remembered.Check(settings(t, followed)))
		})
	}
}

// The chart writes the protocols from its values, which an upgrade without -f forgets.
func TestChartGivesNothingUp(t *testing.T) {
	manifest, err := os.ReadFile("../../../../cmd/gregor/packaging/kubernetes/one-node.yaml")
	must(t, err)
	if !strings.Contains(string(manifest), "settings="+chartFile+"\n") {
		t.Errorf("the chart's settings are not in %s", chartFile)
	}
	for _, origin := range []string{chartFile, oldChartDir + "gregor-0.properties"} {
		file := config.Layer{Origin: origin, Values: map[string]string{}}
		for line := range strings.Lines(string(manifest)) {
			if key, value, _ := strings.Cut(strings.TrimSpace(line), "="); key == listenersKey || key == protocolsKey {
				file.Values[key] = value
			}
		}
		plain, _, err := config.NewServer(file)
		must(t, err)
		must(t, Of(plain).Check(plain))

		encrypted := State{Listeners: map[string]Listener{"CLIENT": {TLS: true}, "INTERNAL": {TLS: true}}}
		err = encrypted.Check(plain)
		if err == nil || !strings.Contains(err.Error(), "extraEnv") {
			t.Fatalf("%s: got %v", origin, err)
		}
		variable, _ := config.Environment([]string{err.Error()[strings.LastIndex(err.Error(), " ")+1:]})
		said, _, err := config.NewServer(variable, file)
		must(t, err)
		must(t, encrypted.Check(said))
	}
}

func TestAcceptedChanges(t *testing.T) {
	for name, c := range map[string]struct {
		before, after string
		opened        int // protections that are given up
	}{
		"the package's file":      {packagedFile(t), packagedFile(t), 0},
		"never secured":           {open, "", 0},
		"open beside secured":     {"flags|" + mixed, "flags|" + mixed, 0},
		"another port":            {sasl, "flags|listeners=SASL_SSL://:2", 0},
		"another name":            {sasl, "listeners=A://:1\n" + protocolsKey + "=A:SASL_SSL", 0},
		"certificates to SASL":    {mutual, sasl, 0},
		"SASL to certificates":    {sasl, mutual, 0},
		"open listener removed":   {mixed, mutual, 0},
		"empty authorizer":        {sasl + acls, sasl + authorizerKey + "=", 1},
		"allow everyone":          {sasl + acls, sasl + acls + allow, 1},
		"authorizer after allow":  {sasl + acls + allow, sasl, 1},
		"no client certificates":  {mutual, "listeners=SSL://:1\nssl.client.auth=none", 1},
		"weaker protocol":         {sasl, "listeners=SASL_PLAINTEXT://:1", 1},
		"weaker in a variable":    {sasl, "KAFKA_ variables|" + open, 2},
		"weaker in the map":       {disguised, open + protocolsKey + "=PLAINTEXT:SSL", 1},
		"secured listener closed": {mixed, open, 2},
	} {
		t.Run(name, func(t *testing.T) {
			remembered, after := Of(settings(t, c.before)), settings(t, c.after)
			must(t, remembered.Check(after))
			if gaps := remembered.Gaps(after); len(gaps) != c.opened {
				t.Errorf("got %+v, want %d gaps", gaps, c.opened)
			}
		})
	}
}

func TestStoredForm(t *testing.T) {
	const want = `{"authorizer":true,"deny":true,"listeners":{"PLAINTEXT":{},` +
		`"SASL_SSL":{"tls":true,"sasl":true},"SSL":{"tls":true,"certificates":true,"exception":true}}}`
	s := Of(settings(t, acls+"listeners=PLAINTEXT://:1,SSL://:2,SASL_SSL://:3\n"+
		"ssl.client.auth=none\nlistener.name.ssl.ssl.client.auth=required"))
	if got := string(s.Encode()); got != want || Path != "/gregor/protection" {
		t.Errorf("got %s in %s", got, Path)
	}
	if decoded, err := Decode([]byte(want)); err != nil || !decoded.equal(s) {
		t.Errorf("got %+v, %v", decoded, err)
	}
}

func TestRiseAndFall(t *testing.T) {
	// A broker is secured (s) or open (o), in upper case if it runs. One that has told nothing is a question mark.
	states := map[rune]State{'s': Of(settings(t, sasl+acls)), 'o': Of(settings(t, open))}
	for _, c := range []struct {
		brokers       string
		before, after bool
	}{
		{"SSS", false, true}, {"SSs", false, true}, {"SSo", false, false}, {"SS?", false, false},
		{"OOS", true, true}, {"Oss", true, true}, {"Oss??", true, true}, {"OOs", true, false}, {"Os", true, false},
	} {
		brokers := map[int32]Broker{}
		for id, b := range c.brokers {
			brokers[int32(id)] = Broker{State: states[unicode.ToLower(b)], Running: unicode.IsUpper(b)}
		}
		var remembered State
		if c.before {
			remembered = states['s']
		}
		next := remembered.next(brokers)
		if next.Deny != c.after || next.Listeners["SASL_SSL"].SASL != c.after {
			t.Errorf("%+v: got %+v", c, next)
		}
	}
}

func TestDifferences(t *testing.T) {
	for _, c := range []struct{ first, second, want string }{
		{open, "listeners=PLAINTEXT://:1,SASL_SSL://:2", ""},
		{mutual, mutual, ""},
		{sasl, sasl + acls + allow, "it lacks an authorizer"},
		{sasl + acls + allow, sasl + acls, "it lacks denial by default"},
		{"listeners=SSL://:1", mutual, "it lacks logins on SSL"},
		{"listeners=PLAINTEXT://:1,SASL_SSL://:2", sasl, "it lacks encryption on PLAINTEXT and logins on PLAINTEXT"},
	} {
		found := differences(map[int32]Broker{
			1: {State: Of(settings(t, c.first)), Running: true}, 2: {State: Of(settings(t, c.second)), Running: true}, 3: {},
		})
		if c.want == "" && len(found) == 0 {
			continue
		}
		if len(found) != 1 || found[0].Detail != c.want || found[0].Subject.Name != "1" {
			t.Errorf("%q beside %q: got %v, want %q", c.first, c.second, found, c.want)
		}
	}
}

func TestMarkerOfRelease06(t *testing.T) {
	dir := t.TempDir()
	marker := filepath.Join(dir, markerFile)
	must(t, os.WriteFile(marker, []byte("--config /a/server.properties\n"), 0o600))
	tree, err := meta.OpenLocal(filepath.Join(dir, meta.FileName))
	must(t, err)
	defer tree.Close()
	guard := NewGuard(vfs.OS(), slog.New(slog.DiscardHandler))
	admit := func(text string) error {
		return guard.Admit(t.Context(), tree, settings(t, text), Earlier{Dirs: []string{dir}})
	}

	for _, slip := range []string{"", "flags|" + open, open + "super.users=User:a"} {
		if err := admit(slip); err == nil || !strings.HasPrefix(err.Error(), "/a/server.properties has secured") {
			t.Errorf("%q: got %v", slip, err)
		}
	}
	must(t, admit(open))
	must(t, admit(authorizerKey+"="))
	must(t, admit(sasl))
	must(t, guard.Update(t.Context(), tree, 0, map[int32]Broker{0: {State: Of(settings(t, sasl)), Running: true}}))
	if _, err := os.Stat(marker); err == nil {
		t.Error("the marker has stayed")
	}
	if admit("") == nil {
		t.Error("the metadata has not taken the marker's place")
	}
}
