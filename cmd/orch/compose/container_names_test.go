package compose_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

func TestWarningOfContainerNames(t *testing.T) {
	const file = `name: shop
services:
  db: {image: db, deploy: {replicas: 3}}
  db-7: {image: db, container_name: shop-db-8}
  cache: {image: cache}
  app:
    image: app
    `
	const advice = " reaches any replica of db; to reach only that one, use "
	for setting, want := range map[string][]string{
		`environment: {SHARDS: "user:secret@shop-db-1:5432,SHOP-DB-2"}`: {
			"services.app.environment.SHARDS: shop-db-1" + advice + "0.tasks.db",
			"services.app.environment.SHARDS: shop-db-2" + advice + "1.tasks.db",
		},
		`command: serve --primary=shop_db_3 shop_db_3`: {"services.app.command: shop_db_3" + advice + "2.tasks.db"},
		`entrypoint: [wait-for, shop-db-1]`:            {"services.app.entrypoint: shop-db-1" + advice + "0.tasks.db"},

		`command: serve shop-cache-1 shop-db-7 shop-db-8 shop-db-2024.sql`: nil,
		`command: serve shop-db 0.tasks.db my-shop-db-1 shop-db-1a 1`:      nil,
	} {
		var got []string
		for _, f := range planOf(t, file+setting).Findings {
			got = append(got, f.Key+": "+f.Text)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", setting, got, want)
		}
	}
}

func TestEtcdExampleOfTheManual(t *testing.T) {
	page, err := os.ReadFile("../../../.github/docs/networking.md")
	testkit.Must(t, err)
	_, example, _ := strings.Cut(string(page), "```yaml\n")
	example, _, _ = strings.Cut(example, "```")

	plan := planOf(t, example)
	if len(plan.Findings) > 0 {
		t.Errorf("got the findings %v, want none", plan.Findings)
	}
	job := plan.Services[0].Job
	if got, want := job.BindingVolumes(2), []string{"etcd-2"}; !slices.Equal(got, want) {
		t.Errorf("task 2 has the volumes %q, want %q", got, want)
	}
	if got := job.Command[2]; strings.Contains(got, "\n") || !strings.Contains(got, "//$ORCH_INDEX.tasks.etcd") {
		t.Errorf("got the script %q, want one line that uses the task's own name", got)
	}
}
