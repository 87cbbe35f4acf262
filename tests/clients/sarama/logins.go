// logins.go -- the requests of lib/agent.py that have a login, with sarama.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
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

type bearer string

func (b bearer) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: string(b)}, nil
}

// sarama leaves SCRAM to the application.
type scramClient struct {
	*scram.ClientConversation
	hash scram.HashGeneratorFcn
}

func (c *scramClient) Begin(user, password, authorizationID string) error {
	client, err := c.hash.NewClient(user, password, authorizationID)
	if err == nil {
		c.ClientConversation = client.NewConversation()
	}
	return err
}

func (l login) config() (config *sarama.Config, err error) {
	config = newConfig()
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Producer.Partitioner = sarama.NewManualPartitioner
	sasl := &config.Net.SASL
	sasl.Enable, sasl.Version, sasl.Mechanism = l.Mechanism != "", sarama.SASLHandshakeV1, sarama.SASLMechanism(l.Mechanism)
	sasl.User, sasl.Password, sasl.TokenProvider = l.User, l.Password, bearer(l.Token)
	hash := map[string]scram.HashGeneratorFcn{"SCRAM-SHA-256": scram.SHA256, "SCRAM-SHA-512": scram.SHA512}[l.Mechanism]
	sasl.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &scramClient{hash: hash} }
	config.Net.TLS.Enable = true
	config.Net.TLS.Config, err = l.tls()
	return config, err
}

func secureSend(q request) error {
	config, err := q.Login.config()
	if err != nil {
		return err
	}
	sender, err := sarama.NewSyncProducer(strings.Split(q.Login.Bootstrap, ","), config)
	if err != nil {
		return err
	}
	defer sender.Close()
	for i := 0; i < len(q.Values) && err == nil; i++ {
		if i > 0 {
			time.Sleep(time.Duration(q.PauseMs) * time.Millisecond)
		}
		message := sarama.ProducerMessage{Topic: q.Topic, Partition: int32(i % 3), Value: sarama.StringEncoder(q.Values[i])}
		_, _, err = sender.SendMessage(&message)
	}
	return err
}

type collector struct {
	sync.Mutex
	values []string
	count  int
	done   func()
}

func (*collector) Setup(sarama.ConsumerGroupSession) error { return nil }

func (*collector) Cleanup(session sarama.ConsumerGroupSession) error {
	session.Commit()
	return nil
}

func (c *collector) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		session.MarkMessage(message, "")
		c.Lock()
		if c.values = append(c.values, string(message.Value)); len(c.values) >= c.count {
			c.done()
		}
		c.Unlock()
	}
	return nil
}

func secureRead(q request) ([]string, error) {
	config, err := q.Login.config()
	if err != nil {
		return nil, err
	}
	group, err := sarama.NewConsumerGroup(strings.Split(q.Login.Bootstrap, ","), q.Group, config)
	if err != nil {
		return nil, err
	}
	defer group.Close()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	handler := collector{count: q.Count, done: cancel}
	err = group.Consume(ctx, []string{q.Topic}, &handler)
	return handler.values, err
}
