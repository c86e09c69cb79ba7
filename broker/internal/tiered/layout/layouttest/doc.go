// Package layouttest puts segments into a store for tests.
package layouttest
