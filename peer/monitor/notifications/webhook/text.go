package webhook

import (
	"cmp"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/notifications"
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
	Cluster     string // the id of the cluster
	ClusterName string // what the user calls it; may be ""
	Node        string // the name of the node that sends
	Items       []notifications.Item
	Others      int // how many alerts go on besides those of Items
}

// lasting returns how many alerts of m are not over.
func (m Message) lasting() (n int) {
	for _, item := range m.Items {
		if !item.Resolved {
			n++
		}
	}
	return n
}

// title returns a line that counts the alerts. Of what users wrote it has only a valid name, so it is safe in a header and in markup.
func (m Message) title() string {
	if api.ValidReceiverName(m.ClusterName) {
		return "orch " + m.ClusterName + ": " + m.summary()
	}
	return "orch: " + m.summary()
}

// summary counts the alerts of m in words.
func (m Message) summary() string {
	alerts := func(n int) string {
		if n == 1 {
			return "1 alert"
		}
		return fmt.Sprintf("%d alerts", n)
	}
	lasting, over := m.lasting(), len(m.Items)-m.lasting()
	switch {
	case len(m.Items) == 0:
		return "test"
	case lasting == 0 && m.Others > 0:
		return fmt.Sprintf("%s over, %d left", alerts(over), m.Others)
	case over == 0:
		return alerts(lasting)
	case lasting == 0:
		return alerts(over) + " over"
	default:
		return fmt.Sprintf("%s, and %d over", alerts(lasting), over)
	}
}

// text returns the plain text of m in at most limit bytes. It counts the alerts that do not fit.
func (m Message) text(limit int) string { return m.escapedText(limit, strings.NewReplacer()) }

// escapedText is like text, with the replacements of escaper, which count toward the limit.
func (m Message) escapedText(limit int, escaper *strings.Replacer) string {
	footer := escaper.Replace(fmt.Sprintf("From node %s of cluster %s", oneLine(m.Node, 64), oneLine(cmp.Or(m.ClusterName, m.Cluster), 64)))
	if len(m.Items) == 0 {
		return "This is a test. Alerts will arrive here.\n" + footer
	}
	if m.Others > 0 {
		footer = fmt.Sprintf("Other active alerts: %d. See orch status\n%s", m.Others, footer)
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
func describe(item notifications.Item) string {
	if item.Resolved {
		return describeEnd(item)
	}
	command := item.Alert.Command
	if command == "" || len(command) > maxCommand { // a part of a command may do something else
		command = "orch status"
	}
	label := "ALERT"
	switch {
	case item.Reminder:
		label = "REMINDER"
	case item.AnnouncedBefore, item.Occurrences > 1:
		label = "ALERT AGAIN"
	}
	sentence := oneLine(item.Alert.Message, maxSentence)
	return fmt.Sprintf("%s: %s (since %s)\n  try: %s\n", label, sentence, beginning(item), oneLine(command, maxCommand))
}

// describeEnd returns the line about an alert that is over.
func describeEnd(item notifications.Item) string {
	about := oneLine(item.Alert.About, maxAbout)
	line := "OVER for " + about
	if item.PartlyResolved {
		line = "CHANGED for " + about + ", which still has an alert. One alert was resolved"
	}
	if item.Lasted > 0 {
		line += " after " + span(item.Lasted)
	}
	line += ". It was: " + oneLine(item.Alert.Message, maxSentence)
	if item.Occurrences == 0 {
		return line + "\n"
	}
	began := "began " + beginning(item)
	if item.SeenBy != "" {
		began += " as seen from node " + oneLine(item.SeenBy, 64)
	}
	if item.Occurrences > 1 {
		return fmt.Sprintf("%s (intermittent, last %s)\n", line, began)
	}
	return fmt.Sprintf("%s (%s, resolved before a notification could be sent)\n", line, began)
}

func beginning(item notifications.Item) string {
	return item.Alert.Since.UTC().Format("Jan 2 15:04 MST")
}

// span returns d in its two largest units, such as "3h 5m", and at least a minute.
func span(d time.Duration) string {
	minutes := max(int(d.Round(time.Minute).Minutes()), 1)
	hours := minutes / 60
	switch {
	case hours == 0:
		return fmt.Sprintf("%dm", minutes)
	case hours < 24:
		return fmt.Sprintf("%dh %dm", hours, minutes%60)
	}
	return fmt.Sprintf("%dd %dh", hours/24, hours%24)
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
