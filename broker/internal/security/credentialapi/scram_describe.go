package credentialapi

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/security/sasl/scram"
)

// DescribeUserScramCredentials (key 50), version 0 (KIP-554). Every broker serves it.

type credentialInfo = kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo

func (h *Handlers) handleDescribeSCRAM(
	ctx context.Context, req api.Request, r *kmsg.DescribeUserSCRAMCredentialsRequest,
) kmsg.Response {
	resp := kmsg.NewPtrDescribeUserSCRAMCredentialsResponse()
	resp.ErrorMessage = new(string) // Kafka sends empty messages, not null
	if err := req.Check(api.Describe, api.Cluster()); err != nil {
		resp.ErrorCode, resp.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
		for _, u := range r.Users {
			resp.Results = append(resp.Results, kmsg.DescribeUserSCRAMCredentialsResponseResult{
				User: u.Name, ErrorCode: resp.ErrorCode, ErrorMessage: resp.ErrorMessage,
			})
		}
		return resp
	}
	all, err := h.readCredentials(ctx)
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

// readCredentials returns the credentials by user.
func (h *Handlers) readCredentials(ctx context.Context) (map[string][]credentialInfo, error) {
	entities, err := h.Controller.Entities(ctx)
	if err != nil {
		return nil, err
	}
	users := make(map[string][]credentialInfo)
	for _, e := range entities {
		user, isUser := scram.UserAt(e.Path)
		for _, m := range scram.Mechanisms() {
			if c, err := scram.Decode(e.Keys[m.String()]); isUser && err == nil {
				users[user] = append(users[user], credentialInfo{Mechanism: int8(m), Iterations: c.Iterations})
			}
		}
	}
	return users, nil
}
