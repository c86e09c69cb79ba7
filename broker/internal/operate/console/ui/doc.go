// Package ui is the look of the console: the layout, the components that pages share, charts, the style sheet and the
// script. Pages work without the script. The content security policy forbids inline scripts, style elements and style
// attributes. Nothing is parsed or compressed until it is first asked for, and the package starts no goroutines.
//
// # Rendering a page
//
// A package embeds templates/*.html and renders one file of them inside the layout:
//
//	templates := ui.NewTemplates(files, nil)
//	page := ui.Page{Title: "Topics", Section: ui.Topics, Silent: silent, Data: list}
//	return templates.Render(w, r, "list.html", page)
//
// The layout draws the navigation, the heading, the tabs of a topic ([TopicPage]), the message of [web.Redirect] and
// the brokers that did not answer. A file may define "FILE actions" for what stands beside the heading. Dot is a
// [View]:
//
//	{{define "list.html actions"}}{{if not .ReadOnly}}<a class="button primary" href="/new">Create</a>{{end}}{{end}}
//	<section class="card">
//	  <header>{{template "search" $.Search "Filter topics"}}</header>
//	  <div id="topics" data-live>
//	    <div class="scroll"><table>
//	      <thead><tr>
//	        {{template "column" $.Column "Name" "name"}}{{template "column" $.NumberColumn "Size" "size"}}
//	      </tr></thead>
//	      <tbody>{{range .Data.Items}}
//	        <tr><th scope="row">{{topicLink .Name}}</th><td class="num">{{bytes .Size}}</td></tr>
//	      {{end}}</tbody>
//	    </table></div>
//	    {{template "pager" $.Pager .Data}}
//	  </div>
//	</section>
//
// The script reloads each element with data-live and an id when the search box changes, and every few seconds if
// [Page.Refresh] is set. Keep forms outside such elements.
//
// Each form with method="post" gets a hidden field by which a repeated submission is recognized; see [web.Form].
//
// # Functions
//
//	bytes, count, compact    1.5 MiB; 12,345; 12.3k (of any number or pointer to one; nil and NaN give a dash)
//	rate, byteRate           12.3k/s; 1.5 MiB/s
//	duration, millis         2 h 5 min, of a time.Duration or of milliseconds
//	plural N "record"        1 record; 2 records
//	time, exactTime, ago     a <time> in the browser's zone; with milliseconds; as "5 min ago"
//	clock                    a <time> with only the hour and the minute
//	text, multiline          a string or []byte from a client, with invisible characters escaped; keeping line breaks
//	clip N                   at most N characters: {{.Key | clip 80 | text}}
//	name                     an id from a client, shortened and isolated from the text around it
//	topicLink, groupLink     a link; topicURL and groupURL give its path
//	queueURL TOPIC GROUP     the path of a queue
//	verdictBadge V MEMBERS   the verdict on a group with so many members
//	retention                how long a topic keeps its records, in a few words
//	shell                    one quoted word of a shell command
//
// # Components
//
//	{{template "why" .Summary}}           sentences that explain, the first one emphasized
//	{{template "folded why" .Summary}}    the same above a list that repeats them: all but the first are folded
//	{{template "command" $.Command ...}}  a [View.Command] or [View.Connected], with a button that copies it
//	{{template "confirm" .Name}}          a field named "confirm" into which the name must be typed
//	{{template "warnings" .Warnings}}     sentences that a user should read before a change
//	{{template "keep" .Params "q"}}       hidden fields that carry parameters of the URL through a form
//	{{template "preview" .Plan}}          the button that asks for a preview; it is the main one until there is a plan
//	{{template "apply" $.Apply ...}}      the form that ends a preview; see [View.Apply]
//	{{template "chart" .Chart}}           a [Chart], in a card of its own
//	{{sparkline "Lag" .Values}}           a small line for a table cell
//
// # Classes
//
//	section.card > header > h2     a panel. Its other children are padded, except .scroll, .empty and [data-live]
//	details.card > summary         a panel that opens, for forms that are seldom used
//	div.grid                       cards or charts side by side
//	dl.tiles > div > dt, dd        large figures; a second dd is a note
//	dl.facts > dt, dd              labels and values
//	div.scroll > table             cells take .num, .mono, .nowrap, .prose, and .wide (hidden on phones)
//	table.stacked                  on phones, cells stand below each other, and a .num cell beside them
//	.narrow                        shown only on phones, in place of a .wide cell
//	span.badge, div.notice         plain, or with .ok, .warn, .bad or .info
//	div.empty > h2, p              what to do when there is nothing to list
//	ol.timeline > li               events, each starting with a time
//	nav.segments > a               a choice of views; the chosen one has aria-current="true"
//	form.fields > label            a grid of <label>Text <input> <small>hint</small></label>; .full spans it,
//	                               .double two columns; label.check is a check box, div.actions holds the buttons
//	form.toolbar, div.toolbar      controls in one row
//	button, a.button               plain, or with .primary, .danger or .small; data-copy="text" copies
//	[data-preview]                 hidden while the form with the "preview" button differs from what was previewed
//	input[data-time]               a time without a zone is sent in the browser's zone, as pages show it
//	pre, .mono, .muted, .sr-only   values, ids, secondary text, text for screen readers
package ui
