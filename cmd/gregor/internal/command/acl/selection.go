package acl

import (
	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin/acls"
)

// selection is the flags that say which ACLs a command is about.
type selection struct{ acls.Selection }

// addQuestionFlags adds the flags that all commands have. Names are not split at commas, which those of certificates
// have.
func (s *selection) addQuestionFlags(c *cobra.Command) {
	f := c.Flags()
	f.SortFlags = false
	f.StringArrayVar(&s.Users, "user", nil, "`name` of a user, with or without User:")
	f.StringArrayVar(&s.Operations, "operation", nil, "`name` of an operation, such as read, write or describe")
	for t := kmsg.ACLResourceTypeTopic; t <= kmsg.ACLResourceTypeUser; t++ {
		if flag := acls.FlagOf(t); t == kmsg.ACLResourceTypeCluster {
			f.BoolVar(&s.Cluster, flag.Name, false, flag.Usage)
		} else {
			f.StringArrayVar(&s.Names[t], flag.Name, nil, flag.Usage)
		}
	}
	f.StringArrayVar(&s.Hosts, "host", nil, "IP `address` that the user connects from")
	f.BoolVar(&s.Producer, "producer", false, "what a producer needs for --topic and any --transactional-id")
	f.BoolVar(&s.Consumer, "consumer", false, "what a consumer needs for --topic and --group")
}

func (s *selection) addFlags(c *cobra.Command, denyUsage string) {
	s.addQuestionFlags(c)
	c.Flags().BoolVar(&s.Prefix, "prefix", false, "the names of the resources are prefixes")
	c.Flags().BoolVar(&s.Deny, "deny", false, denyUsage)
}

func (s *selection) addFilterFlags(c *cobra.Command) {
	s.addFlags(c, "only the ACLs that deny")
	c.Flags().BoolVar(&s.Allow, "allow", false, "only the ACLs that allow")
	c.MarkFlagsMutuallyExclusive("allow", "deny")
}
