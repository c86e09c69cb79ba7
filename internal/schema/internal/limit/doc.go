// Package limit holds the limits and the budget of steps that all schema formats share.
package limit
