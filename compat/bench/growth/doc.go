// Command growth checks that one change costs the same, however much a cluster has accumulated. Run it with
//
//	make bench-growth
//
// For each kind of thing, on one broker and on three nodes, it compares N of them with 10 N. It fails if a figure grows
// by more than its limit. The figures are CPU time and bytes, summed over the nodes, so the trials run side by side.
package main
