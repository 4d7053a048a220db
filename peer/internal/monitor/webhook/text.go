package webhook

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/exitae337/orchestergo/peer/core/notices"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// Limits of one alert in a text, in bytes. Together they fit into the shortest text that a service takes.
const (
	maxAbout    = 100
	maxSentence = 400
	maxCommand  = 400
)

// A Message is what a receiver is told. One without items is a test.
type Message struct {
	Cluster string // the id of the cluster
	Node    string // the name of the node that sends
	Items   []notices.Item
	Others  int // how many alerts go on besides those of Items
}

// lasting returns how many alerts of m are not over.
func (m Message) lasting() (n int) {
	for _, item := range m.Items {
		if !item.Over {
			n++
		}
	}
	return n
}

// title returns a line that counts the alerts. It has nothing that users wrote, so it is safe in a header and in markup.
func (m Message) title() string {
	alerts := func(n int) string {
		if n == 1 {
			return "1 alert"
		}
		return fmt.Sprintf("%d alerts", n)
	}
	lasting, over := m.lasting(), len(m.Items)-m.lasting()
	switch {
	case len(m.Items) == 0:
		return "orch: test"
	case lasting == 0 && m.Others > 0:
		return fmt.Sprintf("orch: %s over, %d left", alerts(over), m.Others)
	case over == 0:
		return "orch: " + alerts(lasting)
	case lasting == 0:
		return "orch: " + alerts(over) + " over"
	default:
		return fmt.Sprintf("orch: %s, and %d over", alerts(lasting), over)
	}
}

// text returns the plain text of m in at most limit bytes. It counts the alerts that do not fit.
func (m Message) text(limit int) string { return m.escapedText(limit, strings.NewReplacer()) }

// escapedText is like text, with the replacements of escaper, which count toward the limit.
func (m Message) escapedText(limit int, escaper *strings.Replacer) string {
	footer := escaper.Replace(fmt.Sprintf("From node %s of cluster %s", oneLine(m.Node, 64), oneLine(m.Cluster, 16)))
	if len(m.Items) == 0 {
		return "This is a test. Alerts will arrive here.\n" + footer
	}
	if m.Others > 0 {
		footer = fmt.Sprintf("Other alerts that go on: %d. See orch status\n%s", m.Others, footer)
	}
	const more = "and %d more: orch status\n"
	var b strings.Builder
	for i, item := range m.Items {
		lines := escaper.Replace(describe(item))
		if b.Len()+len(lines)+len(more)+len("10000")+len(footer) > limit {
			fmt.Fprintf(&b, more, len(m.Items)-i)
			break
		}
		b.WriteString(lines)
	}
	return b.String() + footer
}

// describe returns the lines about one alert.
func describe(item notices.Item) string {
	sentence := oneLine(item.Alert.Message, maxSentence)
	flaps := item.Again || item.Times > 1
	since := item.Alert.Since.UTC().Format("Jan 2 15:04 MST")
	over := fmt.Sprintf("OVER for %s. It was: %s", oneLine(item.Alert.About, maxAbout), sentence)
	switch {
	case item.Over && item.Times == 0:
		return over + "\n"
	case item.Over && flaps:
		return fmt.Sprintf("%s (comes and goes, last began %s)\n", over, since)
	case item.Over:
		return fmt.Sprintf("%s (began %s, and ended before this could be sent)\n", over, since)
	}
	command, label := item.Alert.Command, "ALERT"
	if command == "" || len(command) > maxCommand { // a part of a command may do something else
		command = "orch status"
	}
	if flaps {
		label = "ALERT AGAIN"
	}
	return fmt.Sprintf("%s: %s (since %s)\n  try: %s\n", label, sentence, since, oneLine(command, maxCommand))
}

// oneLine returns s in at most limit bytes, with spaces in place of all that is not printed, such as line breaks and marks that
// reverse the direction of text. So what users wrote cannot pass for a line of its own.
func oneLine(s string, limit int) string {
	return reason.Shorten(strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, s), limit)
}
