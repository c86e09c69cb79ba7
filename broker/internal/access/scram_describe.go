package access

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/controller"
	"gregor/broker/internal/api"
	"gregor/broker/internal/kafkaerr"
	"gregor/broker/quota"
)

// DescribeUserScramCredentials (key 50), version 0 (KIP-554). Every broker serves it.

type credentialInfo = kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo

func (c *credentialStore) handleDescribe(
	ctx context.Context, _ api.Request, r *kmsg.DescribeUserSCRAMCredentialsRequest,
) kmsg.Response {
	resp := kmsg.NewPtrDescribeUserSCRAMCredentialsResponse()
	resp.ErrorMessage = new(string) // Kafka sends empty messages, not null
	all, err := c.readAll(ctx)
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
		return resp
	}
	names := make([]string, 0, len(r.Users))
	for _, u := range r.Users {
		names = append(names, u.Name)
	}
	if len(names) == 0 {
		for name := range all {
			names = append(names, name)
		}
		slices.Sort(names)
	}
	twice := api.Duplicates(names, func(n *string) string { return *n })
	answered := make(map[string]bool, len(names))
	for _, name := range names {
		if answered[name] {
			continue
		}
		answered[name] = true
		out := kmsg.NewDescribeUserSCRAMCredentialsResponseResult()
		out.User, out.CredentialInfos = name, all[name]
		var err error
		switch {
		case twice[name]:
			err = kafkaerr.New(kerr.DuplicateResource,
				"Cannot describe SCRAM credentials for the same user twice in a single request: %s", name)
			out.CredentialInfos = nil
		case len(all[name]) == 0:
			err = kafkaerr.New(kerr.ResourceNotFound,
				"Attempt to describe a user credential that does not exist: %s", name)
		}
		out.ErrorCode, out.ErrorMessage = kafkaerr.Code(err), new(string)
		if err != nil {
			out.ErrorMessage = kafkaerr.Message(err)
		}
		resp.Results = append(resp.Results, out)
	}
	return resp
}

// readAll returns the credentials by user.
func (c *credentialStore) readAll(ctx context.Context) (map[string][]credentialInfo, error) {
	entities, err := c.control.Entities(ctx)
	if err != nil {
		return nil, err
	}
	users := make(map[string][]credentialInfo)
	for _, e := range entities {
		at, err := quota.EntityAt(e.Path)
		if err != nil || at.User == "" || at.Client != "" {
			continue
		}
		if infos := credentialsOf(e); len(infos) > 0 {
			users[at.User] = infos
		}
	}
	return users, nil
}

func credentialsOf(e controller.Entity) (infos []credentialInfo) {
	for n := int8(1); ; n++ {
		m, ok := scramMechanismOf(n)
		if !ok {
			return infos
		}
		if iterations, ok := scramIterations(e.Keys[m.name]); ok {
			infos = append(infos, credentialInfo{Mechanism: n, Iterations: iterations})
		}
	}
}
