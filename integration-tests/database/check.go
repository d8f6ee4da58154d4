// Reads the history of a key-value store as JSON, and prints Porcupine's verdict on it.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// A missing key has the empty value.
type call struct {
	Kind, Key, Value, Expected string
	// "swapped", "refused", or empty if no answer came.
	Answer       string
	Began, Ended int64
}

func step(state, input, _ any) (bool, any) {
	it := input.(call)
	switch {
	case it.Kind == "get":
		return it.Value == state, state
	case it.Kind == "put" || it.Expected == state:
		return it.Answer != "refused", it.Value
	}
	return it.Answer != "swapped", state
}

func byKey(history []porcupine.Operation) [][]porcupine.Operation {
	keys := map[string][]porcupine.Operation{}
	for _, it := range history {
		key := it.Input.(call).Key
		keys[key] = append(keys[key], it)
	}
	return slices.Collect(maps.Values(keys))
}

func main() {
	var calls []call
	if err := json.NewDecoder(os.Stdin).Decode(&calls); err != nil {
		log.Fatal(err)
	}
	var history []porcupine.Operation
	for _, it := range calls {
		history = append(history, porcupine.Operation{Input: it, Call: it.Began, Return: it.Ended})
	}
	model := porcupine.Model{Partition: byKey, Init: func() any { return "" }, Step: step}
	fmt.Println(porcupine.CheckOperationsTimeout(model, history, 2*time.Minute))
}
