package quota

import (
	"maps"
	"math"
	"sync"
	"sync/atomic"
)

// Values are the quotas of one entity by key.
type Values map[string]float64

// table is all quotas.
type table struct {
	some [kinds]atomic.Bool // whether any entity has one of the kind, or there is a fallback

	mu    sync.RWMutex
	of    map[Entity]Values
	count [kinds]int // of the entities that have one of the kind
	// fallback is the rate of each client id that no entity covers; 0 is no limit.
	fallback [kinds]float64
}

func (t *table) set(e Entity, v Values) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for k := range kinds {
		if _, had := t.of[e][k.String()]; had {
			t.count[k]--
		}
		if _, has := v[k.String()]; has {
			t.count[k]++
		}
		t.some[k].Store(t.count[k] > 0 || t.fallback[k] > 0)
	}
	if len(v) == 0 {
		delete(t.of, e)
		return
	}
	if t.of == nil {
		t.of = map[Entity]Values{}
	}
	t.of[e] = v
}

func (t *table) setFallback(k Kind, rate float64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.fallback[k] = rate
	t.some[k].Store(true)
}

func (t *table) get(e Entity) Values {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.of[e]
}

func (t *table) all() map[Entity]Values {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return maps.Clone(t.of)
}

// limit is a quota that was found: the rate, and who shares it.
type limit struct {
	rate  float64
	share Entity
	at    Entity // whom it is set for; zero for a fallback
}

// find looks the quota of a client up, the most specific first (KIP-55).
func (t *table) find(k Kind, user, client string) (limit, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	both, one, id := Entity{User: user, Client: client}, Entity{User: user}, Entity{Client: client}
	for _, try := range [...]struct{ at, share Entity }{
		{both, both}, {Entity{User: user, Client: Default}, both}, {one, one},
		{Entity{User: Default, Client: client}, both}, {Entity{User: Default, Client: Default}, both}, {Entity{User: Default}, one},
		{id, id}, {Entity{Client: Default}, id},
	} {
		if v, ok := t.of[try.at][k.String()]; ok {
			return limit{v, try.share, try.at}, true
		}
	}
	if rate := t.fallback[k]; rate > 0 {
		return limit{rate: rate, share: id}, true
	}
	return limit{rate: math.Inf(1)}, false
}

// findIP looks the quota of an address up.
func (t *table) findIP(ip string) (limit, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	share := Entity{IP: ip}
	for _, at := range [...]Entity{share, {IP: Default}} {
		if v, ok := t.of[at][Connection.String()]; ok {
			return limit{v, share, at}, true
		}
	}
	return limit{}, false
}
