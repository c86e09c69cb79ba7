// Package refusalview shows the writes that the brokers have refused: as a list, as sentences for explanations, and as
// problems.
//
// A refusal needs DESCRIBE on its topic or transactional id, or on the cluster if it has neither. Its client is shown to
// that client's own user, and to those who may describe the cluster.
package refusalview
