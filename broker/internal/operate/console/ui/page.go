package ui

import (
	"gregor/broker/internal/core/relay"
	"gregor/internal/config/systemtopic"
)

// Section is an entry of the navigation.
type Section string

// The sections, in the order of the navigation.
const (
	Overview     Section = "Overview"
	Topics       Section = "Topics"
	Schemas      Section = "Schemas"
	Groups       Section = "Groups"
	Queues       Section = "Queues"
	Transactions Section = "Transactions"
	Clients      Section = "Clients"
	Brokers      Section = "Brokers"
	Access       Section = "Access"
)

// Tab is one of the pages of a topic.
type Tab string

// The tabs of a topic.
const (
	RecordsTab    Tab = "Records"
	PartitionsTab Tab = "Partitions"
	SettingsTab   Tab = "Settings"
	WhyTab        Tab = "Retention"
)

// Link is a breadcrumb, a tab or an entry of the navigation.
type Link struct {
	Text, URL string
	Current   bool
}

// Page is what a handler tells the layout.
type Page struct {
	Title   string              // the heading; it may come from a client
	Section Section             // the marked entry of the navigation
	Crumbs  []Link              // the pages above this one
	Tabs    []Link              // the pages beside this one
	Silent  []relay.Unreachable // brokers whose part is missing
	Note    string              // what is special about the subject of the page
	Problem string              // why the submitted form was refused
	Status  int                 // the HTTP status, if not 200
	Refresh bool                // reload the data-live elements every few seconds
	Script  string              // the path of one more ES module, served by [Assets]
	Bare    bool                // no navigation, for the login page
	Data    any                 // for the page's template
}

// TopicPage returns the heading, breadcrumbs and tabs that the pages of a topic share.
func TopicPage(topic string, current Tab) Page {
	page := Page{Title: topic, Section: Topics, Crumbs: []Link{{Text: "Topics", URL: "/topics"}}}
	if holds := Holds(topic); holds != "" {
		page.Note = "This topic holds " + holds + ", and is not meant for applications."
	}
	for _, tab := range []struct {
		name Tab
		path string
	}{{RecordsTab, ""}, {PartitionsTab, "/partitions"}, {SettingsTab, "/settings"}, {WhyTab, "/why"}} {
		page.Tabs = append(page.Tabs, Link{string(tab.name), TopicURL(topic) + tab.path, tab.name == current})
	}
	return page
}

// Holds says what is kept in a topic that belongs to the brokers or the registry. It is empty for other topics.
func Holds(topic string) string {
	if t := systemtopic.Named(topic); t != nil {
		return t.Holds
	}
	return ""
}

// Navigation returns the links to the sections that the user may open.
func (v View) Navigation() []Link {
	links := []Link{
		{Text: string(Overview), URL: "/"},
		{Text: string(Topics), URL: "/topics"},
		{Text: string(Schemas), URL: "/schemas"},
		{Text: string(Groups), URL: "/groups"},
		{Text: string(Queues), URL: "/queues"},
		{Text: string(Transactions), URL: "/transactions"},
	}
	if !v.Restricted {
		links = append(links,
			Link{Text: string(Clients), URL: "/clients"},
			Link{Text: string(Brokers), URL: "/brokers"},
			Link{Text: string(Access), URL: "/users"})
	}
	for i := range links {
		links[i].Current = links[i].Text == string(v.Section)
	}
	return links
}
