package control

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/admin/inventory"
	"gregor/internal/config/systemtopic"
	"gregor/internal/problem/advice"
)

// maxInPattern is how many names a suggested command adds to a pattern. For more, a person should write one.
const maxInPattern = 100

// sentences describes gaps, with a limited number of sentences for each kind. It leaves risks to failoverWarnings.
func (s *stored) sentences(gaps []inventory.Gap) (all []advice.Text) {
	names := map[inventory.Gap][]string{}
	for _, g := range gaps {
		if g.Level == inventory.Risk {
			continue
		}
		shared := inventory.Gap{Kind: g.Kind, What: g.What, Fix: g.Fix, Update: g.Update}
		names[shared] = append(names[shared], g.Name)
	}
	byKind := map[inventory.Kind][]advice.Text{}
	for g, list := range names {
		list = slices.DeleteFunc(distinct(list), func(name string) bool { return name == "" })
		byKind[g.Kind] = append(byKind[g.Kind], s.sentence(g, list))
	}
	for _, kind := range inventory.Kinds() {
		texts := byKind[kind]
		slices.SortFunc(texts, func(a, b advice.Text) int { return cmp.Compare(a.String(), b.String()) })
		all = append(all, texts[:min(len(texts), maxListed)]...)
		if rest := len(texts) - maxListed; rest > 0 {
			all = append(all, advice.Text{fmt.Sprintf("and %d more", rest)})
		}
	}
	return all
}

func (s *stored) sentence(g inventory.Gap, names []string) advice.Text {
	text := g.What
	if len(names) > 0 {
		text += ": " + listed(names)
	}
	if g.Fix != "" {
		text += "; " + g.Fix
	}
	if len(names) == 0 && g.Kind == inventory.Schemas {
		names = []string{systemtopic.Schemas}
	}
	if command := s.updateCommand(g.Update, names); command != "" {
		return advice.Textf("%s: %s", text, command)
	}
	return advice.Text{text}
}

// updateCommand repeats the link's pattern, because a flag of that command replaces it.
func (s *stored) updateCommand(update inventory.Update, names []string) advice.Line {
	switch {
	case update == inventory.UpdateAsItIs:
		return advice.Command("mirror update", s.Name)
	case update == inventory.UpdateTopics:
		return advice.Command("mirror update", s.Name, "--topics", s.Topics)
	case update == inventory.UpdateACLs:
		return advice.Command("mirror update", s.Name, "--acls")
	case update == inventory.UpdateCredentials:
		return advice.Command("mirror update", s.Name, "--credentials")
	case len(names) == 0, len(names) > maxInPattern:
		return ""
	case update == inventory.UpdateExclude:
		return advice.Command("mirror update", s.Name, "--exclude", extended(s.Exclude, names))
	case update == inventory.UpdateGroups:
		return advice.Command("mirror update", s.Name, "--groups", extended(s.Groups, names))
	}
	return ""
}

// extended returns a pattern that also matches exactly these names.
func extended(pattern string, names []string) string {
	var alternatives []string
	if pattern != "" {
		alternatives = append(alternatives, pattern)
	}
	for _, name := range names {
		// The command takes a bare comma for a mistake.
		alternatives = append(alternatives, strings.ReplaceAll(regexp.QuoteMeta(name), ",", `\,`))
	}
	return strings.Join(alternatives, "|")
}

// plain returns texts without the places of their commands.
func plain(texts []advice.Text) []string { return new(advice.Texts).AddAll(texts) }

// errorOf returns the sentences about gaps as one error, or nil if there are none.
func (s *stored) errorOf(gaps []inventory.Gap) error {
	if len(gaps) == 0 {
		return nil
	}
	return advice.Errorf("%s", advice.Join(s.sentences(gaps), "; "))
}
