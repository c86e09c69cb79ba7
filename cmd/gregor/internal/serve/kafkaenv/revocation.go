package kafkaenv

import (
	"fmt"
	"strings"

	"gregor/internal/login/jaas"
)

// CheckRevocation returns an error if KAFKA_OPTS tells Java to refuse revoked client certificates, and the settings
// would let them in.
func CheckRevocation(environ []string, settings map[string]string) error {
	const property, lists, clientAuth = "com.sun.net.ssl.checkRevocation", "gregor.ssl.crl.location", "ssl.client.auth"
	if value, _ := jaas.SystemProperty(lookup(environ, "KAFKA_OPTS"), property); !strings.EqualFold(value, "true") {
		return nil
	}
	for key, mode := range settings {
		prefix, found := strings.CutSuffix(key, clientAuth)
		if found && !strings.EqualFold(mode, "none") && settings[lists] == "" && settings[prefix+lists] == "" {
			return fmt.Errorf("KAFKA_OPTS has -D%s=true, but gregor downloads no revocation lists and does not use OCSP; "+
				"set %s to a file with the lists, or remove the option", property, lists)
		}
	}
	return nil
}
