package requestlog

import (
	"encoding/json"
	"fmt"
	"reflect"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func TestEachFieldIsEncoded(t *testing.T) {
	want := api.LoggedRequest{Status: 502, Bytes: 1 << 40, Seconds: 0.000012}
	fields := reflect.ValueOf(&want).Elem()
	for i := range fields.NumField() {
		if f := fields.Field(i); f.Kind() == reflect.String {
			f.SetString(fmt.Sprint(i, "\n\x00é<", `\","job":"other`))
		}
	}
	want.Node = "" // readers add it
	var got api.LoggedRequest
	if err := json.Unmarshal(appendRequest(nil, &want), &got); err != nil || got != want {
		t.Errorf("got %+v and %v, want %+v", got, err, want)
	}
}
