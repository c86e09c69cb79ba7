package backupapi

import (
	"net/url"
	"strings"

	"gregor/internal/config"
)

// storeURL returns the URL to give to a restore. A cluster that was restored without sse would store unencrypted
// objects. The options for credentials and files are left out, because they belong to a machine.
func storeURL(store config.Store) string {
	options := url.Values{}
	for name, value := range map[string]string{
		"endpoint": store.Endpoint, "region": store.Region, "path.style": store.PathStyle,
		"storage.class": store.StorageClass, "sse": store.Encryption, "sse.kms.key.id": store.KMSKeyID,
	} {
		if value != "" {
			options.Set(name, value)
		}
	}
	if store.Dir != "" || len(options) == 0 {
		return store.String()
	}
	return store.String() + "?" + strings.NewReplacer("%3A", ":", "%2F", "/").Replace(options.Encode())
}
