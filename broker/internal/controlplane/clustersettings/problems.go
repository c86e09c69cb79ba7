package clustersettings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/broker/internal/core/cluster"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/problem"
)

// differences returns a problem for each key that differs. A broker that is down counts only for retention. All brokers
// produce the same texts, so that health shows each once.
func differences(brokers map[int32]values, live map[int32]meta.BrokerNode) (all []problem.Problem) {
	ids := slices.Sorted(maps.Keys(brokers))
	for _, key := range comparedKeys() {
		if key == authorizer || key == allowIfNoACL { // package protection reports these
			continue
		}
		deletes := slices.Contains(retentionKeys(), key)
		byValue := groups{}
		var down []int32
		for _, id := range ids {
			value, has := brokers[id][key]
			_, runs := live[id]
			if !has || !runs && !deletes {
				continue
			}
			byValue.add(cmp.Or(value, "empty"), id)
			if !runs {
				down = append(down, id)
			}
		}
		if len(byValue) > 1 {
			all = append(all, keyProblem(key, byValue, deletes, down))
		}
	}
	return all
}

func keyProblem(key string, byValue groups, deletes bool, down []int32) problem.Problem {
	p := problem.Problem{
		Kind: problem.SettingsDiffer, Cause: key + " differs between brokers", Detail: byValue.String(),
		Fix: "give all brokers the same value",
	}
	if key == retentionMs {
		p.Cause = key + " (or " + retentionHours + ") differs between brokers"
	}
	if deletes {
		p.Cause += ", so a record is kept until every broker would delete it"
	}
	if !config.IsFixed(key) {
		p.Fix += ", in their files or as a dynamic setting"
	}
	if len(down) > 0 {
		p.Fix += "; the last value of " + named(down) + " (down) still counts, so start it, or drain and remove it"
	}
	return p
}

// registrationProblems compares the listeners and the racks of the live brokers.
func registrationProblems(brokers []cluster.Broker) (all []problem.Problem) {
	report := func(cause, detail, fix string) {
		all = append(all, problem.Problem{Kind: problem.SettingsDiffer, Cause: cause, Detail: detail, Fix: fix})
	}
	listeners, addresses, racks := map[string]bool{}, groups{}, groups{}
	for _, b := range brokers {
		for _, e := range b.Node.Endpoints {
			listeners[e.Listener] = true
			_, address, _ := strings.Cut(e.String(), "://")
			addresses.add(strings.ToLower(address), b.ID)
		}
		racks.add(b.Node.Rack, b.ID)
	}
	for _, name := range slices.Sorted(maps.Keys(listeners)) {
		protocols := groups{}
		for _, b := range brokers {
			if e := b.Endpoint(name); e != nil {
				protocols.add(e.Protocol, b.ID)
			} else {
				protocols.add("missing", b.ID)
			}
		}
		if len(protocols) > 1 {
			report("a listener differs between brokers, so its clients cannot use all of them",
				fmt.Sprintf("%s is %v", name, protocols),
				"give every broker the same listener, in listeners, advertised.listeners and listener.security.protocol.map")
		}
	}
	for _, address := range slices.Sorted(maps.Keys(addresses)) {
		if ids := slices.Compact(addresses[address]); len(ids) > 1 {
			report(named(ids)+" advertise the same address, so clients reach only one of them", address,
				"give each its own address in advertised.listeners")
		}
	}
	if without := racks[""]; len(without) > 0 && len(racks) > 1 {
		report("broker.rack is set on some brokers, but not on "+named(without), "", "set it on all brokers or on none")
	}
	return all
}

// groups holds the ids of brokers by a value that they share.
type groups map[string][]int32

func (g groups) add(value string, id int32) { g[value] = append(g[value], id) }

func (g groups) String() string {
	var parts []string
	byFirstID := func(a, b string) int { return cmp.Compare(g[a][0], g[b][0]) }
	for _, value := range slices.SortedFunc(maps.Keys(g), byFirstID) {
		parts = append(parts, value+" on "+named(g[value]))
	}
	return strings.Join(parts, ", but ")
}

// named returns a text such as "brokers 1, 2 and 3".
func named(ids []int32) string {
	var names []string
	for _, id := range ids {
		names = append(names, strconv.Itoa(int(id)))
	}
	last := len(names) - 1
	if last == 0 {
		return "broker " + names[0]
	}
	return "brokers " + strings.Join(names[:last], ", ") + " and " + names[last]
}
