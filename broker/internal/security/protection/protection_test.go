package protection

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/meta"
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

	provider = "config.providers=env\n" +
		"config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n"
	bearer    = "listeners=SASL_PLAINTEXT://localhost:1\nsasl.enabled.mechanisms=OAUTHBEARER\n"
	keysURL   = "sasl.oauthbearer.jwks.endpoint.url="
	signed    = bearer + keysURL + "https://a/keys\n"
	plain     = sasl + "sasl.enabled.mechanisms=PLAIN\n"
	users     = "listener.name.sasl_ssl.plain.sasl.jaas.config=Module required user_a=\"hunter2\";\n"
	newUsers  = "listener.name.sasl_ssl.plain.sasl.jaas.config=Module required user_a=\"better\";\n"
	versions  = "ssl.enabled.protocols="
	suites    = "ssl.cipher.suites=TLS_AES_128_GCM_SHA256,"
	crl       = "gregor.ssl.crl.location="
	local     = "listeners=PLAINTEXT://localhost:1,SASL_SSL://:2\n"
	rules     = "ssl.principal.mapping.rules=RULE:^(CN=[^,]*).*$/$1/\n"
	two       = "listeners=SASL_SSL://:1,SASL_PLAINTEXT://:2\n"
	anonymous = "listeners=SSL://:1\ngregor.http.listener=:2\ngregor.http.allow.anonymous=true\n"
	named     = "listeners=A://:1\nssl.client.auth=required\n" + protocolsKey + "="
	chart     = "listeners=CLIENT://:9092,INTERNAL://:9093\nssl.client.auth=required\n" + protocolsKey + "="
	admin     = "super.users=User:admin\n"
	kraft     = "listeners=SASL_SSL://:1,CONTROLLER://:2\n" + protocolsKey + "=SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT\n"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// settings reads the text of a file. A line "KIND|KEY=VALUE" is a stronger layer with that kind of origin.
func settings(t *testing.T, text string) *config.Server {
	t.Helper()
	conf, err := trySettings(t, text)
	must(t, err)
	return conf
}

func trySettings(t *testing.T, text string) (*config.Server, error) {
	t.Helper()
	var layers []config.Layer
	var file strings.Builder
	for line := range strings.Lines(text) {
		kind, pair, found := strings.Cut(line, "|")
		if !found {
			file.WriteString(line)
			continue
		}
		layer, err := config.Settings(kind, []string{pair})
		must(t, err)
		layer.Kind = config.LineKind(kind)
		if layer.Kind == config.DynamicLine {
			layer.Source = config.SourceDynamicBroker
		}
		layers = append(layers, layer)
	}
	path := filepath.Join(t.TempDir(), "server.properties")
	must(t, os.WriteFile(path, []byte(file.String()), 0o600))
	layer, err := config.ReadFile(path)
	must(t, err)
	conf, _, err := config.NewServer(append(layers, layer)...)
	return conf, err
}

// stored returns the state of settings as the metadata would return it.
func stored(t *testing.T, text string) State {
	t.Helper()
	s, err := Decode(Of(settings(t, text)).Encode())
	must(t, err)
	return s
}

// follow pastes the advice of a refusal into the settings.
func follow(t *testing.T, refusal error, text string) string {
	t.Helper()
	if _, lines, forFile := strings.Cut(refusal.Error(), ":\n"); forFile {
		return text + "\n" + strings.NewReplacer(`: "`, "=", `"`, "").Replace(lines) // the chart turns YAML into lines
	}
	_, flags, found := strings.Cut(refusal.Error(), "add these flags: --set ")
	if !found {
		t.Fatalf("there is no advice in %v", refusal)
	}
	return "|" + strings.ReplaceAll(flags, " --set ", "\n|") + "\n" + text
}

func packagedFile(t *testing.T) string {
	text, err := os.ReadFile("../../../../cmd/gregor/packaging/server.properties")
	must(t, err)
	return string(text)
}

func TestRefusalsAndTheirAdvice(t *testing.T) {
	t.Setenv("EMPTY", "")
	t.Setenv("HOST", "localhost")
	t.Setenv("USERS", "User:admin;User:former")
	for name, c := range map[string]struct{ before, after, want string }{
		"no file":              {sasl + acls, "", "an authorizer, encryption on PLAINTEXT://127.0.0.1:9092 and logins on"},
		"no file after allow":  {acls + allow, "", "--config was forgotten"},
		"lost authorizer":      {sasl + acls, sasl, "authorizer.class.name was removed or mistyped"},
		"empty variable":       {sasl + acls + allow, sasl + "variable|" + authorizerKey + "=", "is empty (variable)"},
		"empty reference":      {sasl + acls, sasl + provider + authorizerKey + "=${env:EMPTY}", "config provider"},
		"--listen":             {sasl, sasl + "flag|" + open, "--listen has taken"},
		"further --listen":     {sasl, "flag|listeners=SASL_SSL://:1,PLAINTEXT://:2", "logins on PLAINTEXT://:2"},
		"the package's file":   {sasl, packagedFile(t), "replaced"},
		"with another comment": {sasl, "# managed\n" + packagedFile(t) + "gregor.http.listener=1\n", "back at its default"},
		"only partly secured":  {mixed, "", "logins on PLAINTEXT"},
		"lost client auth":     {mixed, "listeners=PLAINTEXT://:1,SSL://:2", "client certificates on SSL://:2"},
		"lost exception":       {general + "listener.name.ssl.ssl.client.auth=required", general, "overrode or completed ssl.client.auth"},
		"lost second factor":   {sasl + "listener.name.sasl_ssl.ssl.client.auth=required", sasl, "client certificates"},
		"renamed listener":     {mutual, "listeners=A://:1\n" + protocolsKey + "=A:SSL", "listener.name.a.ssl.client.auth=none"},
		"lost map":             {disguised, open, protocolsKey + "=PLAINTEXT:PLAINTEXT"},
		"only logins given up": {sasl + acls, open, "lack an authorizer;"},
		"only ACLs given up":   {sasl + acls, authorizerKey + "=", "lack encryption"},

		"companions stay":        {sasl + acls + allow + admin, sasl + allow + admin, "lack an authorizer;"},
		"one companion stays":    {sasl + acls + allow + admin, sasl + admin, "lack an authorizer;"},
		"lost keys":              {signed, bearer, "signed tokens on SASL_PLAINTEXT://localhost:1"},
		"empty keys":             {signed, bearer + keysURL, "the value of sasl.oauthbearer.jwks.endpoint.url was lost"},
		"old waiver":             {signed + "gregor.sasl.oauthbearer.allow.unsecured=true", bearer + "gregor.sasl.oauthbearer.allow.unsecured=true", "signed tokens"},
		"overridden listeners":   {open + "variable|listeners=SSL://:1", open, "lack encryption"},
		"overridden in the file": {open + sasl, open, "lack encryption"},
		"empty host":             {provider + "listeners=SASL_SSL://:2,PLAINTEXT://${env:HOST}:1", provider + "listeners=SASL_SSL://:2,PLAINTEXT://${env:EMPTY}:1", "is empty"},
		"overridden rules":       {mutual + rules + "variable|ssl.principal.mapping.rules=DEFAULT", mutual + rules, "the former ssl.principal.mapping.rules"},
		"overridden listener":    {two + "variable|listeners=SASL_PLAINTEXT://:2", two, "left out SASL_SSL://:1"},
		"console without TLS":    {mutual + "gregor.http.listener=1\nvariable|gregor.http.listener=https://127.0.0.1:1", mutual + "gregor.http.listener=1", "loopback with TLS"},
		"overridden address":     {acls + "listeners=PLAINTEXT://public:1\nvariable|listeners=PLAINTEXT://private:1", acls + "listeners=PLAINTEXT://public:1", "to private"},
		"default of an image":    {sasl + "variable|sasl.enabled.mechanisms=SCRAM-SHA-512", sasl + "derived|sasl.enabled.mechanisms=PLAIN", "mechanisms=PLAIN"},
		"lost proxy":             {"listeners=SSL://:1\ngregor.http.listener=1\n" + proxyKey + "=true", "listeners=SSL://:1\ngregor.http.listener=1", proxyKey},
		"empty client auth":      {mutual, mutual + "variable|ssl.client.auth=", "listener.name.ssl.ssl.client.auth=none"},
		"overridden logins":      {named + "A:SASL_SSL\nvariable|" + protocolsKey + "=A:SSL", named + "A:SASL_SSL", "client certificates on A://:1"},
		"overridden by dynamic":  {"listeners=SSL://:1\nssl.client.auth=none\ndynamic|ssl.client.auth=required", general, "client certificates"},
		"overridden reference":   {provider + acls + "super.users=${env:USERS}\nvariable|" + admin, provider + acls + "super.users=${env:USERS}", "super.users=User:admin"},
		"general trust store":    {mutual + "ssl.truststore.location=a\nlistener.name.ssl.ssl.truststore.location=b", mutual + "ssl.truststore.location=a", "the former ssl.truststore.location"},
		"JAAS file":              {plain + users + "gregor.jaas.config.file=a", plain + "gregor.jaas.config.file=a", "the former sasl.jaas.config"},
		"old passwords":          {plain + users + "variable|" + newUsers, plain + users, "the former sasl.jaas.config"},
		"lost last JAAS line":    {plain + users + newUsers, plain + users, "the former sasl.jaas.config"},
		"lost revocations":       {mutual + crl + "a", mutual, config.GiveUp.Name() + "=gregor.ssl.crl.location"},
		"used waiver":            {mutual + crl + "a\n" + config.GiveUp.Name() + "=gregor.ssl.crl.location", mutual + config.GiveUp.Name() + "=gregor.ssl.crl.location", "location,gregor"},
		"lost limit":             {plain + "connections.max.reauth.ms=1000", plain, "connections.max.reauth.ms=1000 on"},
		"old versions of TLS":    {sasl + "ssl.enabled.protocols=TLSv1.3", sasl + "ssl.enabled.protocols=", "ssl.enabled.protocols=TLSv1.3"},
		"overridden TLS 1.0":     {sasl + versions + "TLSv1.2,TLSv1\nvariable|" + versions + "TLSv1.2", sasl + versions + "TLSv1.2,TLSv1", versions + "TLSv1.2"},
		"overridden suites":      {sasl + suites + "SSL_RSA_WITH_RC4_128_SHA\nvariable|" + suites + "TLS_RSA_WITH_AES_256_GCM_SHA384", sasl + suites + "SSL_RSA_WITH_RC4_128_SHA", "the former ssl.cipher.suites"},
		"versions with spaces":   {sasl + versions + "TLSv1.2 TLSv1\nvariable|" + versions + "TLSv1.3", sasl + versions + "TLSv1.2 TLSv1", versions + "TLSv1.3"},
		"derived address":        {local, "derived|listeners=PLAINTEXT://:1,SASL_SSL://:2", "PLAINTEXT://:1 to loopback"},
		"address of a cluster":   {acls + "listeners=PLAINTEXT://localhost:1\ngregor.cluster=a:1", acls + "gregor.cluster=a:1", "to loopback"},
		"controller's listener":  {kraft + "controller.listener.names=CONTROLLER", kraft, "logins on CONTROLLER://:2"},
		"read-only console":      {sasl + "gregor.http.listener=1\ngregor.http.read.only=true", sasl + "gregor.http.listener=1", "gregor.http.read.only=true"},
		"console's address":      {sasl + "gregor.http.listener=:1\nflag|gregor.http.listener=1", sasl + "gregor.http.listener=:1", "gregor.http.listener to loopback"},
		"console's certificates": {sasl + "gregor.http.listener=https://:3\nlistener.name.http.ssl.client.auth=required", sasl + "gregor.http.listener=https://:3", "client certificates on HTTP://:3"},
		"metrics turned on":      {sasl + "gregor.metrics.listener=:3\n|gregor.metrics.listener=", sasl + "gregor.metrics.listener=:3", "turned gregor.metrics.listener off"},
		"forgotten prefix":       {bearer + "listener.name.sasl_plaintext." + keysURL + "https://a", "listeners=A://localhost:1\n" + protocolsKey + "=A:SASL_PLAINTEXT\nsasl.enabled.mechanisms=OAUTHBEARER\nlistener.name.sasl_plaintext." + keysURL + "https://a", "signed tokens on A:"},
	} {
		t.Run(name, func(t *testing.T) {
			remembered := stored(t, c.before)
			must(t, remembered.Check(settings(t, c.before)))
			err := remembered.Check(settings(t, c.after))
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Fatalf("got %v, want %q", err, c.want)
			}
			must(t, remembered.Check(settings(t, follow(t, err, c.after))))
		})
	}
}

// The chart writes the protocols from its values, which an upgrade without -f forgets.
func TestChartGivesNothingUp(t *testing.T) {
	manifest, err := os.ReadFile("../../../../cmd/gregor/packaging/kubernetes/one-node.yaml")
	must(t, err)
	var file string
	for line := range strings.Lines(string(manifest)) {
		if key, _, _ := strings.Cut(strings.TrimSpace(line), "="); key == listenersKey || key == protocolsKey {
			file += line
		}
	}
	must(t, stored(t, file).Check(settings(t, file)))

	encrypted := stored(t, strings.ReplaceAll(file, "PLAINTEXT", "SSL"))
	err = encrypted.Check(settings(t, file))
	if err == nil || !strings.Contains(err.Error(), "the chart's config") {
		t.Fatalf("got %v", err)
	}
	must(t, encrypted.Check(settings(t, follow(t, err, file))))
	// Release 0.7 has advised a variable in the chart's extraEnv.
	must(t, encrypted.Check(settings(t, file+"variable|"+protocolsKey+"=CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT")))
}

func TestAcceptedChanges(t *testing.T) {
	t.Setenv("USERS", "User:admin;User:b")
	for name, c := range map[string]struct {
		before, after string
		opened        int // protections that are given up
	}{
		"the package's file":      {packagedFile(t), packagedFile(t), 0},
		"never secured":           {open, "", 0},
		"open beside secured":     {"flag|" + mixed, "flag|" + mixed, 0},
		"another port":            {sasl, "flag|listeners=SASL_SSL://:2", 0},
		"another name":            {sasl, "listeners=A://:1\n" + protocolsKey + "=A:SASL_SSL", 0},
		"certificates to SASL":    {mutual, sasl, 0},
		"SASL to certificates":    {sasl, mutual, 0},
		"open listener removed":   {mixed, mutual, 0},
		"empty authorizer":        {sasl + acls, sasl + authorizerKey + "=", 1},
		"allow everyone":          {sasl + acls, sasl + acls + allow, 1},
		"authorizer after allow":  {sasl + acls + allow, sasl, 1},
		"no client certificates":  {mutual, "listeners=SSL://:1\nssl.client.auth=none", 1},
		"weaker protocol":         {sasl, "listeners=SASL_PLAINTEXT://:1", 1},
		"weaker in a variable":    {sasl, "variable|" + open, 2},
		"weaker in the map":       {disguised, open + protocolsKey + "=PLAINTEXT:SSL", 1},
		"secured listener closed": {mixed, open, 2},

		"open listener renamed":      {local, "listeners=A://localhost:1,SASL_SSL://:2\n" + protocolsKey + "=A:PLAINTEXT,SASL_SSL:SASL_SSL", 0},
		"one listener retired":       {"listeners=PLAINTEXT://:1,SASL_SSL://:2,SSL://:3", "listeners=PLAINTEXT://:1,SASL_SSL://:2", 0},
		"advertised listener":        {"derived|" + sasl + "variable|advertised.listeners=SASL_SSL://a:1", "derived|listeners=SASL_SSL://:1,PLAINTEXT://:2\nvariable|advertised.listeners=SASL_SSL://a:1,PLAINTEXT://a:2", 2},
		"proxy without logins":       {anonymous + proxyKey + "=true", anonymous, 0},
		"logins under one name":      {named + "A:SSL", named + "A:SASL_SSL", 0},
		"the chart gets logins":      {chart + "CLIENT:SSL,INTERNAL:SSL", chart + "CLIENT:SASL_SSL,INTERNAL:SASL_SSL", 0},
		"open listener widened":      {local, "listeners=PLAINTEXT://:1,SASL_SSL://:2", 0},
		"widened by --listen":        {acls, acls + "flag|listeners=PLAINTEXT://:1", 0},
		"grown into a cluster":       {acls, acls + "gregor.cluster=a:1", 0},
		"undone with companions":     {sasl + acls + allow + admin, sasl, 1},
		"another authorizer":         {sasl + acls, sasl + authorizerKey + "=kafka.security.authorizer.AclAuthorizer", 0},
		"another super user":         {sasl + acls + admin, sasl + acls + "super.users=User:admin;User:b", 0},
		"no super user":              {sasl + acls + admin, sasl + acls, 0},
		"from a provider":            {provider + acls + admin, provider + acls + "super.users=${env:USERS}", 0},
		"another provider":           {signed, bearer + keysURL + "https://b/keys", 0},
		"unsigned on purpose":        {signed, bearer + "gregor.sasl.oauthbearer.allow.unsecured=true", 1},
		"mechanism removed":          {signed, "listeners=SASL_PLAINTEXT://localhost:1\nsasl.enabled.mechanisms=PLAIN", 0},
		"another password":           {plain + users, plain + strings.ReplaceAll(users, "hunter2", "b"), 0},
		"password to a variable":     {plain + users, plain + "variable|" + users, 0},
		"variable to the file":       {plain + users + "variable|" + users, plain + users, 0},
		"old TLS versions removed":   {sasl + versions + "TLSv1.2,TLSv1.1,TLSv1", sasl, 0},
		"only TLS 1.2 removed":       {sasl + versions + "TLSv1.2", sasl, 0},
		"weak suites removed":        {sasl + suites + "TLS_RSA_WITH_AES_128_CBC_SHA,SSL_RSA_WITH_3DES_EDE_CBC_SHA", sasl, 0},
		"check of hosts returns":     {sasl + "ssl.endpoint.identification.algorithm=", sasl, 0},
		"lax values removed":         {signed + "sasl.oauthbearer.clock.skew.seconds=300\nerrors.deadletterqueue.topic.name.prefix=", signed, 0},
		"overridden line removed":    {plain + users + newUsers, plain + newUsers, 0},
		"old password once more":     {plain + users + newUsers, plain + users + users, 0},
		"variable over the file's":   {plain + users + "variable|" + newUsers, plain + newUsers, 0},
		"passwords to a file":        {plain + users, plain + "gregor.jaas.config.file=a", 0},
		"another trust store":        {mutual + "ssl.truststore.location=a", mutual + "ssl.truststore.location=b", 0},
		"redundant line removed":     {mutual + "ssl.truststore.location=a\nlistener.name.ssl.ssl.truststore.location=a", mutual + "ssl.truststore.location=a", 0},
		"default removed":            {mutual + "ssl.principal.mapping.rules=DEFAULT\nssl.endpoint.identification.algorithm=HTTPS", mutual, 0},
		"no check of hosts":          {sasl, sasl + "variable|ssl.endpoint.identification.algorithm=", 0},
		"lists go with certificates": {mutual + crl + "a", general, 1},
		"console turned off":         {sasl + "gregor.http.listener=1\ngregor.http.read.only=true", sasl, 0},
		"console with own TLS":       {sasl + "gregor.http.listener=:3\n" + proxyKey + "=true", sasl + "gregor.http.listener=https://:3", 0},
		"old value, new place":       {open + "variable|listeners=SSL://:1", open + "variable|" + open, 1},
	} {
		t.Run(name, func(t *testing.T) {
			remembered, after := stored(t, c.before), settings(t, c.after)
			must(t, remembered.Check(after))
			gaps := slices.DeleteFunc(remembered.Gaps(after), func(g Gap) bool { return !g.Opens() })
			if len(gaps) != c.opened {
				t.Errorf("got %+v, want %d gaps", gaps, c.opened)
			}
		})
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
		return guard.Admit(t.Context(), tree, settings(t, text), 0, Earlier{Dirs: []string{dir}})
	}

	for _, slip := range []string{"", "flag|" + open, open + "super.users=User:a"} {
		if err := admit(slip); err == nil || !strings.HasPrefix(err.Error(), "/a/server.properties has secured") {
			t.Errorf("%q: got %v", slip, err)
		}
	}
	must(t, admit(open))
	must(t, admit(authorizerKey+"="))
	must(t, admit(sasl))
	conf := settings(t, sasl)
	must(t, guard.Update(t.Context(), tree, conf, 0, map[int32]Broker{0: {State: Of(conf), Running: true}}))
	if _, err := os.Stat(marker); err == nil {
		t.Error("the marker has stayed")
	}
	if admit("") == nil {
		t.Error("the metadata has not taken the marker's place")
	}
}

func TestOmittedDynamicSettings(t *testing.T) {
	running, next := settings(t, plain+users+"dynamic|"+newUsers), settings(t, plain+users)
	if got := Omitted(running, next, true); !strings.Contains(got, "sasl.jaas.config") {
		t.Errorf("a request without the secret loses %q", got)
	}
	running = settings(t, plain+users+"dynamic|listener.name.sasl_ssl.ssl.enabled.protocols=TLSv1.3")
	if got := Omitted(running, next, false); !strings.Contains(got, "TLSv1.3") {
		t.Errorf("a request that sets another key loses %q", got)
	}
	if got := Omitted(running, next, true); got != "" {
		t.Errorf("a request that only deletes is refused for %q", got)
	}
}
