// Package prose writes the numbers and names in explanations, pages and messages, so that they all read alike.
package prose
