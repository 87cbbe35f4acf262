// agent.go -- sarama: the transactional requests of lib/agent.py and those with a login, over standard input.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"
)

const quiet = 200 * time.Millisecond

type request struct {
	Op, ID, Topic, Value, Isolation, Group, To string
	Count                                      int
	Commit                                     bool
	Login                                      login
	Values                                     []string
	PauseMs                                    int `json:"pause_ms"`
}

var (
	bootstrap []string
	producer  sarama.SyncProducer
)

func newConfig() *sarama.Config {
	config := sarama.NewConfig()
	config.Version = sarama.MaxVersion
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	config.Consumer.MaxWaitTime = 100 * time.Millisecond
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Offsets.AutoCommit.Enable = false
	return config
}

func initProducer(id string) (err error) {
	if producer != nil {
		producer.Close()
	}
	config := newConfig()
	config.Net.MaxOpenRequests = 1
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Producer.Transaction.ID = id
	producer, err = sarama.NewSyncProducer(bootstrap, config)
	return err
}

func send(topic, value string) error {
	_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(value)})
	return err
}

func take(messages <-chan *sarama.ConsumerMessage, count int) (values []string, last *sarama.ConsumerMessage) {
	for {
		select {
		case last = <-messages:
			values = append(values, string(last.Value))
		case <-time.After(quiet):
			if len(values) >= count {
				return values, last
			}
		}
	}
}

func readValues(q request) ([]string, error) {
	config := newConfig()
	if q.Isolation == "read_uncommitted" {
		config.Consumer.IsolationLevel = sarama.ReadUncommitted
	}
	consumer, err := sarama.NewConsumer(bootstrap, config)
	if err != nil {
		return nil, err
	}
	defer consumer.Close()
	partition, err := consumer.ConsumePartition(q.Topic, 0, sarama.OffsetOldest)
	if err != nil {
		return nil, err
	}
	defer partition.Close()
	values, _ := take(partition.Messages(), q.Count)
	return values, nil
}

// A copier is the handler of a group session that runs one transaction.
type copier struct {
	request
	values []string
	err    error
}

func (*copier) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*copier) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (c *copier) ConsumeClaim(_ sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	var last *sarama.ConsumerMessage
	c.values, last = take(claim.Messages(), c.Count)
	c.err = c.write(last)
	return nil
}

// sarama sends the offsets only when it commits.
func (c *copier) write(last *sarama.ConsumerMessage) error {
	if err := producer.BeginTxn(); err != nil {
		return err
	}
	for _, value := range c.values {
		if err := send(c.To, value); err != nil {
			return err
		}
	}
	if err := producer.AddMessageToTxn(last, c.Group, nil); err != nil {
		return err
	}
	if c.Commit {
		return producer.CommitTxn()
	}
	return producer.AbortTxn()
}

func copyValues(q request) ([]string, error) {
	group, err := sarama.NewConsumerGroup(bootstrap, q.Group, newConfig())
	if err != nil {
		return nil, err
	}
	defer group.Close()
	handler := copier{request: q}
	if err := group.Consume(context.Background(), []string{q.Topic}, &handler); err != nil {
		return nil, err
	}
	return handler.values, handler.err
}

func handle(q request) ([]string, error) {
	switch q.Op {
	case "init":
		return nil, initProducer(q.ID)
	case "begin":
		return nil, producer.BeginTxn()
	case "send":
		return nil, send(q.Topic, q.Value)
	case "commit":
		return nil, producer.CommitTxn()
	case "abort":
		return nil, producer.AbortTxn()
	case "read":
		return readValues(q)
	case "copy":
		return copyValues(q)
	case "secure_send":
		return nil, secureSend(q)
	case "secure_read":
		return secureRead(q)
	}
	return nil, fmt.Errorf("no operation %q", q.Op)
}

func main() {
	bootstrap = strings.Split(os.Args[1], ",")
	sarama.Logger = log.Default()
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var q request
		if in.Decode(&q) != nil {
			return
		}
		values, err := handle(q)
		answer := map[string]any{"values": values}
		if err != nil {
			answer["error"] = err.Error()
		}
		if out.Encode(answer) != nil {
			return
		}
	}
}
