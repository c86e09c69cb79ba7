package ui

// The tabs of the section Brokers, besides SettingsTab.
const (
	StatusTab Tab = "Status"
	MovesTab  Tab = "Moves"
)

// BrokersPage returns the heading and the tabs that the pages of the section Brokers share.
func BrokersPage(current Tab) Page {
	return Page{Title: "Brokers", Section: Brokers, Tabs: []Link{
		{string(StatusTab), "/brokers", current == StatusTab},
		{string(SettingsTab), "/brokers/default/settings", current == SettingsTab},
		{string(MovesTab), "/moves", current == MovesTab},
	}}
}
