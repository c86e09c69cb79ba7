package config

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// AccessKey is a broker key with its declaration.
type AccessKey struct {
	Name, Default string
	Access
}

// Access declares how a broker key bears on who gets in and what they may do. Every broker key has one. Package
// protection remembers the values of secured data by these declarations, and has no list of keys.
type Access struct {
	Order Order
	// Ranks are the values of a Ranked key in lower case, from the one that admits least to the one that admits most.
	// A MoreItems key has them if its items are stronger and weaker forms of one protection.
	Ranks []string
	// Separator divides the items of a MoreItems key, if it is not a comma.
	Separator string
	// Where says when the key has an effect. Mechanism narrows SASLMechanisms to one of them.
	Where     Where
	Mechanism string
	// Fallbacks are the keys whose values take the place of this one's if it is not set.
	Fallbacks []string

	// Protection names what the key gives, such as "an authorizer", if the log is to warn when that is given up.
	Protection string
	// EmptyIsAValue says that operators leave this key empty on purpose. For other keys, empty means lost.
	EmptyIsAValue bool
	// SafeDefault says that a Restricts key may be removed, although another value may not take its place unnoticed.
	SafeDefault bool
	// Waiver is a boolean key with which operators say that they go without this one.
	Waiver string
}

// Order says which of two values of a key admits more. The zero value means that nobody has decided.
type Order int8

// The orders. Package protection compares the values of Ranked and all that follow it.
const (
	// NoBearing is for a key that has no bearing on access. Quotas and limits of connections have none.
	NoBearing Order = iota + 1
	// AdmitsNobody is for a key of security that admits nobody by itself, whatever its value or if it is absent.
	// Examples are the broker's own credentials, and keys that only make a start fail.
	AdmitsNobody
	// Contributes is for a key that has its effect through others, as host.name has through listeners. The result is
	// compared instead of its values, but its lines are remembered.
	Contributes

	// Ranked values are listed in Access.Ranks.
	Ranked
	// MoreItems admit more: the value is a list.
	MoreItems
	// Larger numbers admit more.
	Larger
	// LargerOrZero is like Larger, but 0 means no limit.
	LargerOrZero
	// Address is that of a listener. Its values say how far it reaches.
	Address
	// Restricts is for values without an order, if the absence of the key admits more than any of them.
	Restricts
	// Chooses is for values without an order, if the absence of the key admits nobody but another value admits others.
	Chooses
)

// How far the address of a listener reaches. Any other value is a single host, which others may reach than another one.
const (
	ReachOff        = "off"
	ReachLoopback   = "loopback"
	ReachEverywhere = "every interface"
	// WithTLS follows the reach of an address that begins with https.
	WithTLS = " with TLS"
)

// AnyValue stands for the values of a Restricts key that differ between brokers.
const AnyValue = "*"

// Where is the part of a broker on which a key has an effect.
type Where int8

// The parts. A key of listeners can have a value for each of them.
const (
	WholeBroker Where = iota
	WithAuthorizer
	WithConsole // or with the schema registry
	WithZooKeeper
	WithZooKeeperTLS
	WithTokens // delegation tokens
	KafkaListeners
	TLSListeners
	CertificateListeners // those that ask clients for a certificate
	SASLListeners
	SASLMechanisms // of each SASL listener
)

// Unrelated declares a key that has NoBearing.
func Unrelated() Access { return By(NoBearing) }

// Harmless declares a key that AdmitsNobody.
func Harmless() Access { return By(AdmitsNobody) }

// TrueOpens declares a boolean key that admits more if it is true.
func TrueOpens() Access { return Access{Order: Ranked, Ranks: []string{"false", "true"}} }

// TrueProtects declares a boolean key that admits more if it is false.
func TrueProtects() Access { return Access{Order: Ranked, Ranks: []string{"true", "false"}} }

// By declares a key that needs nothing but its order.
func By(order Order) Access { return Access{Order: order} }

// On returns a for a key that has an effect only on a part of the broker.
func (a Access) On(where Where) Access {
	a.Where = where
	return a
}

// OnMechanism returns a for a key of one SASL mechanism.
func (a Access) OnMechanism(name string) Access {
	a.Where, a.Mechanism = SASLMechanisms, name
	return a
}

// AdmitsMore reports whether the value now may admit somebody whom the value before did not. For the orders Restricts
// and Chooses, the empty value stands for the absence of the key.
func (a Access) AdmitsMore(now, before string) bool {
	switch a.Order {
	case Ranked:
		return rank(a.Ranks, now) > rank(a.Ranks, before)
	case Address:
		return reachesFurther(now, before)
	case MoreItems:
		known := a.items(before)
		return slices.ContainsFunc(a.items(now), func(item string) bool { return !slices.Contains(known, item) })
	case Larger, LargerOrZero:
		return a.number(now) > a.number(before)
	case Restricts:
		if before == AnyValue {
			return now == ""
		}
		return now != before
	case Chooses:
		return now != "" && now != before
	}
	return false
}

// Weakens is AdmitsMore without the changes to a value that is as safe. It decides what is refused. What a cluster
// stores follows from AdmitsMore, because nodes of different releases must come to the same result.
func (a Access) Weakens(now, before string) bool {
	switch {
	case a.SafeDefault && now == "":
		return false
	case a.Order == MoreItems && a.Ranks != nil:
		return a.weakestRank(now) > a.weakestRank(before)
	}
	return a.AdmitsMore(now, before)
}

// weakestRank divides a list as the TLS settings do, also at white space. Items that are not listed have no effect.
func (a Access) weakestRank(list string) int {
	weakest := -1
	for _, item := range strings.Fields(strings.ReplaceAll(list, ",", " ")) {
		weakest = max(weakest, slices.Index(a.Ranks, strings.ToLower(item)))
	}
	return weakest
}

func reachesFurther(now, before string) bool {
	now, hasTLS := strings.CutSuffix(now, WithTLS)
	before, hadTLS := strings.CutSuffix(before, WithTLS)
	switch {
	case now == ReachOff:
		return false
	case before == ReachOff, hadTLS && !hasTLS:
		return true
	}
	return now != before && now != ReachLoopback && before != ReachEverywhere
}

// rank puts a value that is not listed after all others.
func rank(ranks []string, value string) int {
	if i := slices.Index(ranks, strings.ToLower(value)); i >= 0 {
		return i
	}
	return len(ranks)
}

func (a Access) items(list string) (items []string) {
	separator := ","
	if a.Separator != "" {
		separator = a.Separator
	}
	for item := range strings.SplitSeq(list, separator) {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

func (a Access) number(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || (a.Order == LargerOrZero && n <= 0) {
		return math.MaxInt64
	}
	return n
}
