package registry

import (
	"encoding/json"
	"net/http"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/refusal"
	"gregor/broker/internal/registry/model"
	"gregor/internal/protocol/registryapi"
	"gregor/internal/protocol/traits"
)

// noteOutcome tells the record of refusals about a response. It runs on the broker that the client has asked.
func (s *Service) noteOutcome(req api.Request, in registryapi.Request, out registryapi.Response) {
	// What is not found is an answer, and a failure of the registry has its own check.
	if out.Status == http.StatusNotFound || out.Status >= http.StatusInternalServerError {
		return
	}
	intent, routed := s.api.IntentOf(in)
	isApplication := in.Agent != ""
	r := refusal.Refusal{Subject: intent.Subject, Topic: model.TopicOf(intent.Subject), Purpose: traits.Changing}
	switch {
	case !routed:
		return
	case intent.Registers && isApplication:
		r.Request, r.Purpose = refusal.Registration, traits.Writing
	case intent.Registers:
		r.Request = refusal.Registration
	case intent.Changes:
		r.Request = "registry change"
	case isApplication && (out.Status == http.StatusOK || out.Status == http.StatusForbidden):
		r.Request, r.Purpose = "schema lookup", traits.Inquiring
	default: // that a schema is invalid is what a lookup or a check wants to know
		return
	}
	if isApplication { // all clients of the listener have the same client id
		named := *req.Request
		named.ClientID = in.Agent
		req.Request = &named
	}
	if out.Status == http.StatusOK {
		s.config.Refusals.Succeeded(req, r)
		return
	}
	var failure struct {
		Code    model.Code `json:"error_code"`
		Message string     `json:"message"`
	}
	_ = json.Unmarshal(out.Body, &failure) // a broker has written it
	r.Reason, r.Error = reasonOf(failure.Code), failure.Message
	s.config.Refusals.Add(req, r)
}

func reasonOf(code model.Code) refusal.Reason {
	switch code {
	case model.Forbidden:
		return refusal.NotAuthorized
	case model.Incompatible:
		return refusal.IncompatibleSchema
	case model.InvalidSchema:
		return refusal.InvalidSchema
	case model.NotPermitted, model.StillReferenced, model.IDMismatch, model.TooLarge:
		return refusal.RegistryRule
	}
	return refusal.InvalidRequest
}
