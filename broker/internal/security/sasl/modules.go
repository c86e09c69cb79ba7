package sasl

import (
	"maps"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/login/jaas"
)

const (
	lineKey       = "sasl.jaas.config"
	fileKey       = "gregor.jaas.config.file"
	serverSection = "KafkaServer"
)

// findModules follows Kafka: the line of the listener and mechanism counts, or else the file's section of the listener,
// or else its section KafkaServer. An empty section counts as absent.
func (b *builder) findModules(s *site) error {
	line, path := s.setting(lineKey), b.conf.Lookup("", "", fileKey)
	isOwn := line.Scope == config.ScopeMechanism && line.Value != ""
	if !isOwn && line.Value != "" {
		b.warn(line.Key, "is ignored, as in Kafka; the key must name the listener and the mechanism: "+s.fullKey(lineKey))
	}
	switch {
	case isOwn:
		module, err := jaas.ParseLine(line.Value)
		if err != nil {
			return line.Errorf("%v", err)
		}
		s.modules, s.source = []jaas.Module{module}, line
	case path.Value != "":
		if b.file == nil {
			b.next.files.Add(path.Value)
			var err error
			if b.file, err = jaas.ReadFile(path.Value); err != nil {
				return path.Errorf("%v", err)
			}
		}
		s.modules, s.source = b.file[serverSection], path
		for _, name := range slices.Sorted(maps.Keys(b.file)) { // lower case comes last, and so counts
			if strings.EqualFold(name, s.address.Name+"."+serverSection) && len(b.file[name]) > 0 {
				s.modules = b.file[name]
			}
		}
	default:
		s.source = config.Setting{Key: s.fullKey(lineKey)}
	}
	return b.checkModules(s)
}

// checkModules refuses a class that it does not know, since that may restrict who gets in. Those of Kerberos and
// ZooKeeper only give the broker an identity of its own.
func (b *builder) checkModules(s *site) error {
	for _, m := range s.modules {
		switch {
		case m.Class == jaas.PlainModule || m.Class == jaas.SCRAMModule || m.Class == jaas.OAuthBearerModule:
		case m.IsKerberos() && slices.Contains(s.conf.Lookup(s.address.Name, "", enabledKey).List(), GSSAPI):
		case m.IsKerberos() || m.Class == jaas.DigestModule:
			b.warn(s.source.Key, "the login module "+m.Class+" is skipped, because no mechanism of listener "+s.address.Name+" uses it")
			continue
		case m.Err == nil:
			return s.source.Errorf("the login module %s is not supported; use %s, %s, %s or %s",
				m.Class, jaas.PlainModule, jaas.SCRAMModule, jaas.OAuthBearerModule, jaas.KerberosModule)
		}
		if m.Err != nil {
			return s.source.Errorf("%v", m.Err)
		}
		for _, warning := range m.Warnings {
			b.warn(s.source.Key, warning)
		}
	}
	return nil
}

func (s *site) hasModule(class string) bool {
	return slices.ContainsFunc(s.modules, func(m jaas.Module) bool { return m.Class == class })
}

// options returns the options of all modules of a class. Of two with the same name the first counts.
func (s *site) options(class string) map[string]string {
	options := map[string]string{}
	for _, m := range slices.Backward(s.modules) {
		if m.Class == class {
			maps.Copy(options, m.Options)
		}
	}
	return options
}

// missingModule returns the error for a mechanism whose login module, such as the example, is nowhere to be found.
func (s *site) missingModule(example string) error {
	if s.source.Key == fileKey {
		return s.source.Errorf("listener %s needs a login module for %s in the section %s.%s, or else in %[4]s: %s",
			s.address.Name, s.mechanism, strings.ToLower(s.address.Name), serverSection, example)
	}
	return s.source.Errorf("listener %s needs a login module for %s; set this key to %s", s.address.Name, s.mechanism, example)
}

// ownLogin returns the options that have the broker's username and password. Like Kafka, it takes those of another
// module if the mechanism's own has none.
func (s *site) ownLogin(class string) (map[string]string, error) {
	for _, options := range []map[string]string{s.options(class), s.options(jaas.PlainModule), s.options(jaas.SCRAMModule)} {
		if options["username"] != "" && options["password"] != "" {
			return map[string]string{
				"username": options["username"], "password": options["password"], "tokenauth": options["tokenauth"],
			}, nil
		}
	}
	return nil, s.missingModule(class + ` required username="NAME" password="PASSWORD"; (with these two options, ` +
		"this broker logs in at the others)")
}
