// Writes values with one of Go's Kafka clients, and prints what a group then reads. Each client
// has its default settings, apart from the login and from where a new group begins.
//
//	clients CLIENT BROKERS AUTHORITY MECHANISM USER PASSWORD TOPIC VALUE…
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"strings"
	"time"
)

// A job's group has the name of its topic.
type job struct {
	brokers                          []string
	tls                              *tls.Config
	mechanism, user, password, topic string
	values                           []string
}

// Each writes the values, reads as many, and commits.
var clients = map[string]func(context.Context, job) []string{
	"sarama":   withSarama,
	"kafka-go": withKafkaGo,
	"franz-go": withFranzGo,
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func main() {
	given, authority := os.Args, x509.NewCertPool()
	authority.AppendCertsFromPEM(must(os.ReadFile(given[3])))
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Second)
	defer cancel()
	read := clients[given[1]](ctx, job{
		brokers:   strings.Split(given[2], ","),
		tls:       &tls.Config{RootCAs: authority},
		mechanism: given[4],
		user:      given[5],
		password:  given[6],
		topic:     given[7],
		values:    given[8:],
	})
	fmt.Println(strings.Join(read, " "))
}
