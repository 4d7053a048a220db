package runtime

import (
	"cmp"
	"fmt"
	"strings"
)

// maxReport is the length limit of a Container.HealthReport, in characters. It is small because all nodes store the report.
const maxReport = 200

// ShortReport returns text in the form of a Container.HealthReport: valid UTF-8 on one line, cut to 200 characters.
func ShortReport(text string) string {
	short := []rune(strings.ToValidUTF8(strings.Join(strings.Fields(text), " "), "?"))
	if len(short) > maxReport {
		short = append(short[:maxReport-1], '…')
	}
	return string(short)
}

// CheckReport returns the HealthReport for a health check command that did not exit with 0: its output, shortened, or else its exit
// code.
func CheckReport(exitCode int, output string) string {
	return cmp.Or(ShortReport(output), fmt.Sprintf("the check exited with code %d", exitCode))
}
