package link

import (
	"context"
	"encoding/json"
	"fmt"

	"gregor/internal/meta"
	"gregor/internal/protocol/mirrorapi"
)

// CheckNone returns an error if a tree has a link, so that it must not go where Apache Kafka may use it.
func CheckNone(ctx context.Context, tree meta.Tree) error {
	names, err := Names(ctx, tree)
	if len(names) > 0 {
		return fmt.Errorf("the mirror link %s exists, and Apache Kafka would accept writes to its topics; start gregor, "+
			"run gregor mirror promote --link %[1]s and then gregor mirror delete %[1]s, and export again", names[0])
	}
	return err
}

// CheckEncrypted returns an error if a tree holds the login of a link in the clear, so that it must not go to a cluster.
func CheckEncrypted(ctx context.Context, tree meta.Tree) error {
	names, err := Names(ctx, tree)
	for _, name := range names {
		l, err := Read(ctx, tree, name)
		if err != nil {
			return err
		}
		var s mirrorapi.Source
		if json.Unmarshal([]byte(l.Source), &s) == nil && HasSecrets(s) {
			return fmt.Errorf("the login of the mirror link %s is not encrypted, as secrets in a cluster must be; set %s, "+
				"start the broker, run gregor mirror status, and keep that key on every node", name, secretKey)
		}
	}
	return err
}
