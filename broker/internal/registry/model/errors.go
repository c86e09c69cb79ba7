package model

import "fmt"

// Code is an error_code of the REST API. Its first three digits are the HTTP status.
type Code int

// The codes.
const (
	BadRequest            Code = 400
	Forbidden             Code = 40301
	RouteNotFound         Code = 404
	SubjectNotFound       Code = 40401
	VersionNotFound       Code = 40402
	SchemaNotFound        Code = 40403
	SubjectSoftDeleted    Code = 40404
	SubjectNotSoftDeleted Code = 40405
	VersionSoftDeleted    Code = 40406
	VersionNotSoftDeleted Code = 40407
	LevelNotSet           Code = 40408
	ModeNotSet            Code = 40409
	MethodNotAllowed      Code = 405
	Incompatible          Code = 409
	InvalidSchema         Code = 42201
	InvalidVersion        Code = 42202
	InvalidLevel          Code = 42203
	InvalidMode           Code = 42204
	NotPermitted          Code = 42205
	StillReferenced       Code = 42206
	IDMismatch            Code = 42207
	InvalidSubject        Code = 42208
	TooLarge              Code = 42209
	StoreFailed           Code = 50001
	TimedOut              Code = 50002
	ForwardingFailed      Code = 50003
	NoLeader              Code = 50004
)

// Errorf returns an *Error.
func (c Code) Errorf(format string, args ...any) error {
	return &Error{Code: c, Message: fmt.Sprintf(format, args...)}
}

// Error is a refusal with its code.
type Error struct {
	Code    Code
	Message string
}

func (e *Error) Error() string { return e.Message }

// NoSubject returns the error for a subject without versions.
func NoSubject(subject string) error {
	return SubjectNotFound.Errorf("Subject '%.300s' not found.", subject)
}
