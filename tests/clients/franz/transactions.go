// transactions.go -- the agent's transactional requests (see lib/agent.py).
package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const quiet = 200 * time.Millisecond

var (
	producer        *kgo.Client
	transactionalID string
)

func initProducer(id string) (err error) {
	if producer != nil {
		producer.Close()
	}
	transactionalID = id
	if producer, err = kgo.NewClient(kgo.SeedBrokers(bootstrap...), kgo.TransactionalID(id)); err == nil {
		_, _, err = producer.ProducerID(context.Background())
	}
	return err
}

func send(client *kgo.Client, topic, value string) error {
	return client.ProduceSync(context.Background(), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr()
}

func take(poll func(context.Context) kgo.Fetches, count int) (values []string, err error) {
	for {
		ctx, cancel := context.WithTimeout(context.Background(), quiet)
		fetches := poll(ctx)
		cancel()
		if err := fetches.Err(); err != nil && !errors.Is(err, context.DeadlineExceeded) {
			return nil, err
		}
		if fetches.NumRecords() == 0 && len(values) >= count {
			return values, nil
		}
		fetches.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
}

func readValues(q request) ([]string, error) {
	isolation := kgo.ReadCommitted()
	if q.Isolation == "read_uncommitted" {
		isolation = kgo.ReadUncommitted()
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(bootstrap...), kgo.ConsumeTopics(q.Topic), kgo.FetchIsolationLevel(isolation))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return take(client.PollFetches, q.Count)
}

// A session has its own producer. It sends its offsets only when it commits.
func copyValues(q request) ([]string, error) {
	session, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(bootstrap...), kgo.TransactionalID(transactionalID),
		kgo.ConsumerGroup(q.Group), kgo.ConsumeTopics(q.Topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return nil, err
	}
	defer session.Close()
	values, err := take(session.PollFetches, q.Count)
	if err != nil {
		return nil, err
	}
	if err := session.Begin(); err != nil {
		return nil, err
	}
	for _, value := range values {
		if err := send(session.Client(), q.To, value); err != nil {
			return nil, err
		}
	}
	committed, err := session.End(context.Background(), kgo.TransactionEndTry(q.Commit))
	if err == nil && committed != q.Commit {
		err = errors.New("the session aborted the transaction")
	}
	return values, err
}

func transactional(q request) (answer any, err error) {
	var values []string
	switch q.Op {
	case "init":
		err = initProducer(q.ID)
	case "begin":
		err = producer.BeginTransaction()
	case "send":
		err = send(producer, q.Topic, q.Value)
	case "commit":
		err = producer.EndTransaction(context.Background(), kgo.TryCommit)
	case "abort":
		err = producer.EndTransaction(context.Background(), kgo.TryAbort)
	case "read":
		values, err = readValues(q)
	case "copy":
		values, err = copyValues(q)
	default:
		err = fmt.Errorf("no operation %q", q.Op)
	}
	return map[string]any{"values": values}, err
}
