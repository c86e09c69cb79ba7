// Package prose writes the numbers and names in the sentences of explanations, so that they all read alike.
package prose
