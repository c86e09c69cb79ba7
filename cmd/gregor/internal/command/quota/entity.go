package quota

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	changes "gregor/internal/admin"
	"gregor/internal/limits/quota"
)

// entityTypes are Kafka's names, which are also those of the flags.
func entityTypes() []string { return []string{"user", "client-id", "ip"} }

// selection is the flags that name an entity.
type selection struct {
	flags    *pflag.FlagSet
	defaults []string
}

func addSelection(c *cobra.Command) *selection {
	s := &selection{flags: c.Flags()}
	s.flags.StringP("user", "u", "", "the user with this `NAME`")
	s.flags.String("client-id", "", "the clients with this `ID`; with --user, only those of that user")
	s.flags.String("ip", "", "the connections from this `ADDRESS`")
	s.flags.StringSliceVar(&s.defaults, "default", nil,
		"each `TYPE` (user, client-id or ip) that has no quota of its own")
	_ = c.RegisterFlagCompletionFunc("default", cobra.FixedCompletions(entityTypes(), cobra.ShellCompDirectiveNoFileComp))
	return s
}

// entity returns no components if no flag was given.
func (s *selection) entity() (entity kadm.ClientQuotaEntity, err error) {
	if s.flags.Changed("default") && len(s.defaults) == 0 {
		return nil, errors.New("--default is empty; give user, client-id or ip")
	}
	if err := changes.CheckNotPrincipal(s.flags.Lookup("user").Value.String()); err != nil {
		return nil, err
	}
	for _, kind := range s.defaults {
		if !slices.Contains(entityTypes(), kind) {
			return nil, fmt.Errorf("--default %q: must be user, client-id or ip", kind)
		}
	}
	for _, kind := range entityTypes() {
		name, isDefault := s.flags.Lookup(kind).Value.String(), slices.Contains(s.defaults, kind)
		switch named := s.flags.Changed(kind); {
		case named && isDefault:
			return nil, fmt.Errorf("--%s and --default %[1]s exclude each other; give one", kind)
		case named && (name == "" || name == quota.Default):
			return nil, fmt.Errorf("--%s %q: give a name, or --default %[1]s for the default", kind, name)
		case named:
			entity = append(entity, kadm.ClientQuotaEntityComponent{Type: kind, Name: &name})
		case isDefault:
			entity = append(entity, kadm.ClientQuotaEntityComponent{Type: kind})
		}
	}
	if len(entity) > 1 && entity[len(entity)-1].Type == "ip" {
		return nil, errors.New("the quota of an IP address cannot be combined with a user or a client ID; give one")
	}
	return entity, nil
}

// required is entity for the commands that change one.
func (s *selection) required() (kadm.ClientQuotaEntity, error) {
	entity, err := s.entity()
	if err == nil && len(entity) == 0 {
		err = errors.New("a flag is missing; give --user, --client-id, --ip or --default")
	}
	return entity, err
}

func filter(entity kadm.ClientQuotaEntity) (components []kadm.DescribeClientQuotaComponent) {
	for _, c := range entity {
		match := kmsg.QuotasMatchTypeExact
		if c.Name == nil {
			match = kmsg.QuotasMatchTypeDefault
		}
		components = append(components, kadm.DescribeClientQuotaComponent{Type: c.Type, MatchName: c.Name, MatchType: match})
	}
	return components
}

// owner is an entity in the output. It has the types that the entity has, and nil as the name of a default.
type owner map[string]*string

func ownerOf(entity kadm.ClientQuotaEntity) owner {
	o := owner{}
	for _, c := range entity {
		o[c.Type] = c.Name
	}
	return o
}

// cells returns the user, the client ID and the address.
func (o owner) cells() (cells []string) {
	for _, kind := range entityTypes() {
		name, ok := o[kind]
		if ok && name == nil {
			name = new(quota.Default)
		}
		cells = append(cells, *cmp.Or(name, new("")))
	}
	return cells
}
