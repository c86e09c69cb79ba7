package config

import (
	"slices"
	"strings"
	"testing"
)

func TestEveryBrokerKeyDeclaresItsAccess(t *testing.T) {
	for name, k := range brokerCatalog().byName {
		a := k.access
		if a.Order == 0 {
			t.Errorf("%s does not say whether it bears on who gets in; give its declaration a Access", name)
		}
		ofSecurity := func(word string) bool { return strings.Contains(name, word) }
		words := []string{"ssl.", "acl", "authorizer", "listener", "allow", "password", "secret", "sasl.enabled"}
		if a.Order == NoBearing && k.idle == "" && slices.ContainsFunc(words, ofSecurity) {
			t.Errorf("%s looks like a key of security, but declares no bearing on access", name)
		}
		// The remembered state has the text of values with an order.
		if k.typ == Password && a.Order >= Ranked && a.Order != Restricts && a.Order != Chooses {
			t.Errorf("%s is a secret, so its values cannot have an order", name)
		}
		for _, other := range append([]string{a.Waiver}, a.Fallbacks...) {
			if k := brokerCatalog().byName[other]; other != "" && (k == nil || k.access.Order < Contributes) {
				t.Errorf("%s names %s, whose lines are not remembered", name, other)
			}
		}
	}
}

func TestLinesSurviveMerging(t *testing.T) {
	variables, _ := Environment([]string{"GREGOR_LISTENERS=SSL://:1"})
	file := Layer{Kind: FileLine, Values: map[string]string{"listeners": defaultAddr}}
	first, _, err := NewServer(variables, file)
	if err != nil {
		t.Fatal(err)
	}
	dynamic := Layer{Source: SourceDynamicBroker, Values: map[string]string{"ssl.client.auth": "required"}}
	second, _, err := NewServer(first.Static(), dynamic)
	want := []Line{
		{Kind: DynamicLine, Key: "ssl.client.auth", Value: "required"},
		{Kind: VariableLine, Key: "listeners", Value: "SSL://:1"},
		{Kind: PackageLine, Key: "listeners", Value: defaultAddr},
	}
	if got := second.Lines; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
}
