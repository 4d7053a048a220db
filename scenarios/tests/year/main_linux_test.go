package year

import (
	"os"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

func TestMain(m *testing.M) { os.Exit(testkit.RunUncached(m)) }
