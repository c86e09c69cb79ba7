package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// pluginPrefix starts the keys of Aiven's tiered storage plugin. They are not in the catalog, so that DescribeConfigs
// never shows them.
const pluginPrefix = "rsm.config."

// pluginSettings are the plugin's keys without their prefix.
type pluginSettings map[string]string

func pluginSettingsOf(s *Server) pluginSettings {
	p := pluginSettings{}
	for _, prefix := range []string{pluginPrefix, cmp.Or(RemotePluginPrefix.Of(s), pluginPrefix)} {
		for name, value := range s.static.Values {
			if rest, ok := strings.CutPrefix(name, prefix); ok && strings.TrimSpace(value) != "" {
				p[rest] = strings.TrimSpace(value)
			}
		}
	}
	return p
}

func pluginFields(r *Store) map[string]*string {
	return map[string]*string{
		"storage.root":                         &r.Dir,
		"key.prefix":                           &r.Prefix,
		"storage.s3.bucket.name":               &r.Bucket,
		"storage.s3.region":                    &r.Region,
		"storage.s3.endpoint.url":              &r.Endpoint,
		"storage.s3.path.style.access.enabled": &r.PathStyle,
		"storage.s3.storage.class":             &r.StorageClass,
		"storage.aws.access.key.id":            &r.AccessKeyID,
		"storage.aws.secret.access.key":        &r.SecretAccessKey,
		"storage.aws.session.token":            &r.SessionToken,
		"storage.aws.credentials.file":         &r.CredentialsFile,
	}
}

// isPluginKey reports whether name is one of the plugin's keys that gregor follows.
func isPluginKey(name string) bool {
	rest, ok := strings.CutPrefix(name, pluginPrefix)
	return ok && (pluginFields(new(Store))[rest] != nil || rest == "storage.backend.class" ||
		rest == "storage.aws.credentials.provider.class")
}

func isPluginSecret(name string) bool {
	return strings.HasPrefix(name, pluginPrefix) && slices.ContainsFunc(
		[]string{".key", ".key.id", ".token", ".connection.string", ".credentials.json"},
		func(suffix string) bool { return strings.HasSuffix(name, suffix) })
}

// complete adds the plugin's settings to those of gregor.remote.url, if any.
func (p pluginSettings) complete(r *Store) error {
	r.FromPlugin = *r == Store{}
	fields := pluginFields(r)
	for _, name := range slices.Sorted(maps.Keys(p)) {
		value, field := p[name], fields[name]
		isLocation := field == &r.Dir || field == &r.Bucket || field == &r.Prefix
		switch {
		case asksForProtection(name, value):
			return fmt.Errorf("%s%s asks for protection that gregor does not provide; remove the key "+
				"(for encryption by the bucket, add sse=AES256 or sse=aws:kms to %s)",
				pluginPrefix, name, RemoteURL.Name())
		case field == nil || *field == value:
		case reference().MatchString(value):
			return fmt.Errorf("%s%s refers to a config provider that has no value for it", pluginPrefix, name)
		case !r.FromPlugin && (isLocation || *field != ""):
			return fmt.Errorf("%s%s disagrees with %s; remove one of them", pluginPrefix, name, RemoteURL.Name())
		default:
			*field = value
		}
	}
	r.PathStyle = strings.ToLower(r.PathStyle)
	if r.FromPlugin {
		if err := p.backend(r); err != nil {
			return err
		}
	}
	return p.credentials(r)
}

func asksForProtection(name, value string) bool {
	return !strings.EqualFold(value, "false") && (name == "encryption.enabled" || name == "key.prefix.mask" ||
		strings.HasPrefix(name, "storage.") && (strings.Contains(name, ".sse") || strings.Contains(name, "encrypt")))
}

func (p pluginSettings) backend(r *Store) error {
	class := simpleClassName(p["storage.backend.class"])
	switch {
	case !strings.EqualFold(cmp.Or(p["segment.format"], "kafka"), "kafka"):
		return errors.New(pluginPrefix + "segment.format must be kafka")
	case r.Bucket != "" && (class == "" || class == "S3Storage"):
		r.Dir = ""
	case r.Dir != "" && class == "FileSystemStorage":
		if r.Prefix != "" && !strings.HasSuffix(r.Prefix, "/") {
			return errors.New(pluginPrefix + "key.prefix must end with a slash for a folder")
		}
		*r = Store{Dir: absolute(filepath.Join(r.Dir, r.Prefix)), FromPlugin: true}
	default:
		return errors.New("no folder or S3 bucket is configured; set " + RemoteURL.Name())
	}
	return nil
}

func (p pluginSettings) credentials(r *Store) error {
	if (r.AccessKeyID == "") != (r.SecretAccessKey == "") {
		return errors.New(pluginPrefix + "storage.aws.access.key.id and .secret.access.key must be set together")
	}
	switch class := simpleClassName(p["storage.aws.credentials.provider.class"]); class {
	case "", "DefaultCredentialsProvider", "EnvironmentVariableCredentialsProvider":
	case "InstanceProfileCredentialsProvider", "ContainerCredentialsProvider", "WebIdentityTokenFileCredentialsProvider":
		r.Credentials = cmp.Or(r.Credentials, "instance")
	default:
		return fmt.Errorf("%s, so %s cannot supply credentials; use %sstorage.aws.credentials.file",
			noPlugins, class, pluginPrefix)
	}
	return nil
}

func simpleClassName(class string) string { return class[strings.LastIndexByte(class, '.')+1:] }
