// Package configview shows and changes the settings of topics, groups and brokers for one user, with DescribeConfigs
// and IncrementalAlterConfigs. The value of a sensitive setting is in none of its results.
//
// The package has no locks and no goroutines.
package configview
