// Package backoff spaces the attempts after consecutive failures. The delays have jitter, so that callers that failed
// together do not all try again at the same moment.
package backoff
