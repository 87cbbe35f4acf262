// logins.go -- the requests of lib/agent.py that have a login, with franz-go.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

type login struct {
	Bootstrap, Mechanism, User, Password, Token, CA, Identity string
	Delegated                                                 bool
}

func (l login) tls() (*tls.Config, error) {
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	ca, err := os.ReadFile(l.CA)
	if err != nil {
		return nil, err
	}
	config.RootCAs.AppendCertsFromPEM(ca)
	if l.Mechanism != "" {
		return config, nil
	}
	identity, err := tls.LoadX509KeyPair(l.Identity, l.Identity)
	config.Certificates = []tls.Certificate{identity}
	return config, err
}

func (l login) connect(options ...kgo.Opt) (*kgo.Client, error) {
	config, err := l.tls()
	if err != nil {
		return nil, err
	}
	options = append(options, kgo.SeedBrokers(strings.Split(l.Bootstrap, ",")...), kgo.DialTLSConfig(config))
	salted := scram.Auth{User: l.User, Pass: l.Password, IsToken: l.Delegated}
	switch l.Mechanism {
	case "PLAIN":
		options = append(options, kgo.SASL(plain.Auth{User: l.User, Pass: l.Password}.AsMechanism()))
	case "SCRAM-SHA-256":
		options = append(options, kgo.SASL(salted.AsSha256Mechanism()))
	case "SCRAM-SHA-512":
		options = append(options, kgo.SASL(salted.AsSha512Mechanism()))
	case "OAUTHBEARER":
		options = append(options, kgo.SASL(oauth.Auth{Token: l.Token}.AsMechanism()))
	}
	return kgo.NewClient(options...)
}

func secureSend(q request) (any, error) {
	client, err := q.Login.connect(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	err = client.Ping(context.Background())
	for i := 0; i < len(q.Values) && err == nil; i++ {
		if i > 0 {
			time.Sleep(time.Duration(q.PauseMs) * time.Millisecond)
		}
		r := &kgo.Record{Topic: q.Topic, Partition: int32(i % 3), Value: []byte(q.Values[i])}
		err = client.ProduceSync(context.Background(), r).FirstErr()
	}
	return map[string]any{}, err
}

func secureRead(q request) (any, error) {
	client, err := q.Login.connect(kgo.ConsumerGroup(q.Group), kgo.ConsumeTopics(q.Topic), kgo.DisableAutoCommit(),
		kgo.FetchMaxWait(50*time.Millisecond))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	var values []string
	for len(values) < q.Count {
		fetches := client.PollFetches(context.Background())
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		fetches.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	return map[string]any{"values": values}, client.CommitUncommittedOffsets(context.Background())
}
