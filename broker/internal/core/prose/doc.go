// Package prose writes the numbers and names in explanations, pages and messages, so that they all read alike. It also
// quotes names for the commands that they offer to copy.
package prose
