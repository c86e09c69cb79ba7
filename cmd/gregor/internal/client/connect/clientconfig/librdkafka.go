package clientconfig

import (
	"cmp"
	"fmt"
	"strings"
)

// These are librdkafka's keys for PEM files.
const (
	authorityFileKey   = "ssl.ca.location"
	certificateFileKey = "ssl.certificate.location"
	keyFileKey         = "ssl.key.location"
)

// translateLibrdkafka replaces librdkafka's names for the settings of a connection with those of the Java client. Cloud
// consoles hand out a client.properties in either dialect, depending on the language that the user picks.
func (f file) translateLibrdkafka() error {
	for _, names := range [][2]string{
		{"metadata.broker.list", "bootstrap.servers"},
		{"sasl.mechanisms", "sasl.mechanism"},
		{authorityFileKey, trustStoreKey},
		{"ssl.ca.pem", inlineTrustKey},
		{certificateFileKey, inlineChainKey},
		{"ssl.certificate.pem", inlineChainKey},
		{keyFileKey, inlineKeyKey},
		{"ssl.key.pem", inlineKeyKey},
	} {
		key, value, err := names[0], f.get(names[0]), error(nil)
		switch {
		case value == "", key == "metadata.broker.list" && f.get(names[1]) != "": // Java has long ignored that one
			continue
		case key != certificateFileKey && key != keyFileKey:
		case strings.Contains(value, "-----BEGIN"):
			err = f.errorf(key, "must be the path of a file, not its content")
		default:
			value, err = f.readNamed(key)
		}
		if err = cmp.Or(err, f.replace(key, names[1], value)); err != nil {
			return err
		}
	}
	return cmp.Or(f.translatePassword(), f.translateOIDC())
}

// replace puts a Java client's setting in the place of one of librdkafka.
func (f file) replace(key, javaKey, value string) error {
	if other := f.get(javaKey); other != "" && other != value {
		return f.errorf(key, "cannot be combined with %s; remove one", javaKey)
	}
	f.Values[javaKey], f.Lines[javaKey] = value, f.Lines[key]
	delete(f.Values, key)
	return nil
}

func (f file) translatePassword() error {
	const userKey, passwordKey = "sasl.username", "sasl.password"
	user, password := f.get(userKey), f.get(passwordKey)
	switch {
	case user == "" && password == "":
		return nil
	case user == "":
		return f.errorf(passwordKey, "needs %s as well", userKey)
	case password == "":
		return f.errorf(userKey, "needs %s as well", passwordKey)
	}
	delete(f.Values, passwordKey)
	return f.replace(userKey, jaasKey, fmt.Sprintf("%splain.PlainLoginModule required username=%s password=%s;",
		securityPackage, QuoteJAAS(user), QuoteJAAS(password)))
}

func (f file) translateOIDC() error {
	const methodKey = bearerPrefix + "method"
	if !strings.EqualFold(f.get(methodKey), "oidc") || f.get(jaasKey) != "" {
		return nil
	}
	module := fmt.Sprintf("%sOAuthBearerLoginModule required clientId=%s clientSecret=%s", bearerPackage,
		QuoteJAAS(f.get(bearerPrefix+"client.id")), QuoteJAAS(f.get(bearerPrefix+"client.secret")))
	for _, extension := range f.list(bearerPrefix + "extensions") {
		name, value, _ := strings.Cut(extension, "=")
		module += " extension_" + name + "=" + QuoteJAAS(value)
	}
	for key, option := range map[string]string{"https.ca.location": trustStoreKey, "https.ca.pem": inlineTrustKey} {
		if value := f.get(key); value != "" {
			module += " " + option + "=" + QuoteJAAS(strings.ReplaceAll(value, "\n", " "))
		}
	}
	return f.replace(methodKey, jaasKey, module+";")
}
