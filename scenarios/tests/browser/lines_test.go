package browser_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// writeLines writes about 1,000 numbered lines a second.
const writeLines = `i=0; while sleep 0.1; do end=$((i + 110)); while [ $i -lt $end ]; do i=$((i + 1)); echo "line $i"; done; done`

// writeLong writes lines to standard error that wrap on any screen: many at once, and then more one by one.
const writeLong = `i=0; while i=$((i + 1)); do printf 'line %d %0900d\n' $i 0 >&2; [ $i -lt 300 ] || sleep 0.1; done`

// TestLines follows the log of a task that writes much. The page shows the newest lines, none of them is missing, and the
// older ones go.
func TestLines(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	browser, n := openBrowser(ctx, t), startLab(ctx, t, 3, lab.Config{Profile: "lan"}).Nodes()[0]
	count := 3000
	if *full {
		count = 66_000
	}
	submit(ctx, t, n, "lines", []string{"sh", "-c", writeLines}, 1)
	tab := openTab(t, browser, "http://"+n.APIAddr()+"/?logs=lines")
	tab.show()
	tab.await(fmt.Sprintf(`document.querySelector("#lines p:last-child span")?.textContent.slice("line ".length) >= %d`, count))
	tab.await(`((all) => all.length <= 5000 && all.every((n, i) => !i || n === all[i - 1] + 1))(
		[...document.querySelectorAll("#lines span")].map((e) => +e.textContent.slice("line ".length)))`)
	tab.picture("lines")

	tab.do(`document.getElementById("lines").scrollTop = 0`)
	tab.await(`document.getElementById("state").textContent === "paused" && !document.getElementById("newer").hidden`)
	tab.picture("paused")
	tab.do(`document.getElementById("newer").click()`)
	tab.await(`document.getElementById("state").textContent === "live"`)
	if _, err := n.Service().Remove(ctx, "lines", api.WriteOptions{}); err != nil {
		t.Error(err)
	}

	t.Run("long lines of standard error neither pause it nor look like errors", func(t *testing.T) {
		submit(ctx, t, n, "long", []string{"sh", "-c", writeLong}, 1)
		tab := openTab(t, browser, "http://"+n.APIAddr()+"/?logs=long")
		tab.show()
		tab.reads("#lines p:last-child", "line 3")
		tab.do(`location.reload()`) // now the page opens with many lines
		tab.await(`parseInt(document.querySelector("#lines p:last-child span")?.textContent.slice("line ".length)) >= 420`)
		tab.await(`document.getElementById("state").textContent === "live" && !document.querySelector("#lines [class]:not([class=''])")`)
		tab.picture("long")
	})
}
