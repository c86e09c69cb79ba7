// Package holdings finds and removes the ACLs and quotas of users. Kafka keeps them by name, so a new user gets those
// of a deleted one.
package holdings

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin"
	"gregor/internal/admin/acls"
	"gregor/internal/protocol"
)

// maxListed is how many ACLs of a user get a sentence.
const maxListed = 50

// Holdings are what the names of some users are given.
type Holdings struct {
	// ACLs removes the rules that allow the users something. Denials stay, because a name may have other logins.
	ACLs   acls.Removal
	Quotas []kmsg.DescribeClientQuotasResponseEntry
	// QuotasHidden means that the sender may not list quotas.
	QuotasHidden bool

	users, superUsers   []string
	denials, ofEveryone []acls.Rule
	noAuthorizer        bool
}

// Of reads the holdings of users, who need not exist.
func Of(ctx context.Context, to kmsg.Requestor, verdict protocol.AccessVerdict, users ...string) (Holdings, error) {
	h := Holdings{users: users}
	all, err := acls.All(ctx, to)
	h.noAuthorizer = errors.Is(err, acls.ErrNoAuthorizer)
	if err != nil && !h.noAuthorizer {
		return h, fmt.Errorf("listing the ACLs: %w", err)
	}
	isOwn := func(r acls.Rule) bool { return r.Principal != "User:*" && h.isPrincipal(r.Principal) }
	h.ACLs = acls.PlanRemoval(all, verdict.DeniesByDefault, func(r acls.Rule) bool { return isOwn(r) && r.Allows() })
	h.denials = slices.DeleteFunc(slices.Clone(all), func(r acls.Rule) bool { return !isOwn(r) || r.Allows() })
	h.ofEveryone = slices.DeleteFunc(all, func(r acls.Rule) bool { return r.Principal != "User:*" })
	h.superUsers = slices.DeleteFunc(slices.Clone(verdict.SuperUsers), func(p string) bool { return !h.isPrincipal(p) })

	resp, err := kmsg.NewPtrDescribeClientQuotasRequest().RequestWith(ctx, to)
	if err == nil {
		err = admin.ResponseError(resp.ErrorCode, resp.ErrorMessage)
	}
	if h.QuotasHidden = errors.Is(err, kerr.ClusterAuthorizationFailed); h.QuotasHidden {
		return h, nil
	}
	if err != nil {
		return h, fmt.Errorf("listing the quotas: %w", err)
	}
	for _, entry := range resp.Entries {
		if user := nameIn(entry, "user"); user != nil && slices.Contains(users, *user) {
			h.Quotas = append(h.Quotas, entry)
		}
	}
	// The order of a response may vary, but a preview must not.
	for _, entry := range h.Quotas {
		slices.SortFunc(entry.Values, func(a, b kmsg.DescribeClientQuotasResponseEntryValue) int {
			return strings.Compare(a.Key, b.Key)
		})
	}
	slices.SortFunc(h.Quotas, func(a, b kmsg.DescribeClientQuotasResponseEntry) int {
		return strings.Compare(describeQuotas(a), describeQuotas(b))
	})
	return h, nil
}

func (h Holdings) isPrincipal(principal string) bool {
	name, isUser := strings.CutPrefix(principal, "User:")
	return isUser && slices.Contains(h.users, name)
}

// nameIn returns nil for a part that is missing or the default.
func nameIn(entry kmsg.DescribeClientQuotasResponseEntry, kind string) *string {
	for _, part := range entry.Entity {
		if part.Type == kind {
			return part.Name
		}
	}
	return nil
}

// Any reports whether there is something to remove.
func (h Holdings) Any() bool { return len(h.ACLs.Rules)+len(h.Quotas) > 0 }

// Special reports whether a new user would differ from every other new user.
func (h Holdings) Special() bool { return h.Any() || len(h.denials)+len(h.superUsers) > 0 }

// List returns a phrase for each of the users' own ACLs and quotas, such as "the ACL User:alice ALLOW READ on ...".
func (h Holdings) List() []string {
	phrases := listACLs(h.ACLs.Rules)
	for _, entry := range h.Quotas {
		phrases = append(phrases, describeQuotas(entry))
	}
	return phrases
}

func listACLs(rules []acls.Rule) (phrases []string) {
	for _, r := range rules[:min(len(rules), maxListed)] {
		phrases = append(phrases, "the ACL "+r.Principal+" "+r.Describe())
	}
	if len(rules) > maxListed {
		phrases = append(phrases, fmt.Sprintf("%d more ACLs", len(rules)-maxListed))
	}
	return phrases
}

func describeQuotas(entry kmsg.DescribeClientQuotasResponseEntry) string {
	var values []string
	for _, v := range entry.Values {
		values = append(values, v.Key+"="+strconv.FormatFloat(v.Value, 'f', -1, 64))
	}
	text := fmt.Sprintf("the quota %s of user %q", strings.Join(values, ", "), *nameIn(entry, "user"))
	if client := nameIn(entry, "client-id"); client != nil {
		return fmt.Sprintf("%s with client id %q", text, *client)
	}
	if len(entry.Entity) > 1 {
		return text + " for each client id"
	}
	return text
}

// Rights returns sentences about what a single new user may do.
func (h Holdings) Rights() (sentences []string) {
	switch {
	case h.noAuthorizer:
		sentences = append(sentences, "It may do everything, because the broker has no authorizer.")
	case len(h.superUsers) > 0:
		sentences = append(sentences, "It may do everything, because it is in super.users.")
	case len(h.ACLs.Rules)+len(h.denials)+len(h.ofEveryone) == 0:
		sentences = append(sentences, "No ACL applies to it yet.")
	}
	for _, phrase := range slices.Concat(h.List(), listACLs(h.denials), listACLs(h.ofEveryone)) {
		sentences = append(sentences, "It has "+phrase+".")
	}
	return sentences
}

// Effects returns sentences about what Remove does, or about what stays without it.
func (h Holdings) Effects(remove bool) (sentences []string) {
	for _, phrase := range h.List() {
		if remove {
			sentences = append(sentences, "Removes "+phrase+".")
		} else {
			sentences = append(sentences, "Keeps "+phrase+".")
		}
	}
	for _, phrase := range listACLs(h.denials) {
		sentences = append(sentences, "Keeps "+phrase+", because the name may have another login.")
	}
	if remove {
		for _, phrase := range listACLs(h.ACLs.Placeholders) {
			sentences = append(sentences, "Adds "+phrase+", because a resource without an ACL may be open to everyone.")
		}
	}
	if h.QuotasHidden {
		sentences = append(sentences, "Keeps any quotas, because you lack DESCRIBE_CONFIGS on the cluster.")
	}
	return sentences
}

// Remove removes the quotas and the ACLs. The ACLs go even if the quotas cannot, and they go last, because they may be
// the sender's own.
func (h Holdings) Remove(ctx context.Context, to kmsg.Requestor) error {
	return errors.Join(h.removeQuotas(ctx, to), h.ACLs.Apply(ctx, to))
}

func (h Holdings) removeQuotas(ctx context.Context, to kmsg.Requestor) error {
	if len(h.Quotas) == 0 {
		return nil
	}
	req := kmsg.NewPtrAlterClientQuotasRequest()
	for _, q := range h.Quotas {
		var entry kmsg.AlterClientQuotasRequestEntry
		for _, part := range q.Entity {
			entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: part.Type, Name: part.Name})
		}
		for _, v := range q.Values {
			entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: v.Key, Remove: true})
		}
		req.Entries = append(req.Entries, entry)
	}
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return fmt.Errorf("removing the quotas: %w", err)
	}
	for _, entry := range resp.Entries {
		if err := admin.ResponseError(entry.ErrorCode, entry.ErrorMessage); err != nil {
			return fmt.Errorf("removing the quotas: %w", err)
		}
	}
	return nil
}
