// Package listing filters, sorts and pages the rows of a list.
//
// A page ends with a cursor that holds the position of its last row, so the next page is right even if rows have come
// or gone since. For the same reason each broker can page its own rows, and [Table.Merge] joins the results. One page
// of n rows takes O(n log limit) time and O(limit) memory.
package listing
