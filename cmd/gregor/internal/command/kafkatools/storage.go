package kafkatools

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"slices"
	"strings"
)

const storageFlags = `config|c* cluster-id|t* ignore-formatted|g standalone|s no-initial-controllers|N
	initial-controllers|I* release-version|r* feature|f* add-scram|S*`

// storage writes nothing, because a broker prepares its directories when it starts.
func (c *call) storage(context.Context) error {
	switch command := strings.Join(c.words, " "); {
	case c.has("add-scram"):
		return errors.New("gregor does not support --add-scram; set KAFKA_CLIENT_USERS and KAFKA_CLIENT_PASSWORDS, " +
			"or run gregor security user create NAME --config FILE")
	case command == "random-uuid":
		var id [16]byte
		_, _ = rand.Read(id[:]) // never fails
		id[0] &= 0x7f           // a leading hyphen would be taken for a flag
		c.printf("%s\n", base64.RawURLEncoding.EncodeToString(id[:]))
	case command != "format":
		return unsupportedError("commands other than random-uuid and format")
	case c.get("config") == "" || c.get("cluster-id") == "":
		return errors.New("format needs --config FILE and --cluster-id ID")
	case slices.Contains(c.all("feature"), "group.version=0") || slices.Contains(c.all("feature"), "streams.version=0"):
		return errors.New("--feature cannot turn off a group protocol; " +
			"leave the protocol out of the broker's group.coordinator.rebalance.protocols instead")
	default:
		for _, name := range []string{"release-version", "feature"} {
			if c.has(name) {
				c.Warnf("--%s has no effect, because gregor starts with its own levels of all features", name)
			}
		}
		if strings.Contains(c.get("initial-controllers"), ",") {
			c.Warnf("--initial-controllers has no effect; list the nodes of a cluster in GREGOR_CLUSTER")
		}
		c.printf("Formatting is not needed: gregor prepares its directories and chooses a cluster id when it starts.\n")
	}
	return nil
}
