// The load of tests/bench/transactions, which describes input and output, with franz-go. Built in the module tests/clients/franz.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

type load struct {
	bootstrap, topic                                        string
	partitions, producers, records, bytes, warmUpMs, timeMs int
}

type result struct {
	Total   int             `json:"total"`
	Elapsed time.Duration   `json:"elapsed_ns"`
	Commits []time.Duration `json:"commits_ns"`
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func produce(l load, number int, start *sync.WaitGroup) (r result) {
	ctx, value := context.Background(), make([]byte, l.bytes)
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(l.bootstrap, ",")...),
		kgo.TransactionalID(fmt.Sprintf("%s-%d", l.topic, number)), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	must(err)
	defer client.Close()
	_, _, err = client.ProducerID(ctx)
	must(err)
	start.Done()
	start.Wait()
	warm := time.Now().Add(time.Duration(l.warmUpMs) * time.Millisecond)
	for began := time.Now(); r.Elapsed < time.Duration(l.timeMs)*time.Millisecond; r.Total++ {
		must(client.BeginTransaction())
		for i := range l.records {
			record := &kgo.Record{Topic: l.topic, Partition: int32((number + r.Total + i) % l.partitions), Value: value}
			client.Produce(ctx, record, func(_ *kgo.Record, err error) { must(err) })
		}
		sent := time.Now()
		must(client.Flush(ctx))
		must(client.EndTransaction(ctx, kgo.TryCommit))
		ended := time.Now()
		if !began.Before(warm) {
			r.Commits = append(r.Commits, ended.Sub(sent))
			r.Elapsed += ended.Sub(began)
		}
		began = ended
	}
	return r
}

func main() {
	for {
		var l load
		if _, err := fmt.Scan(&l.bootstrap, &l.topic, &l.partitions, &l.producers, &l.records, &l.bytes, &l.warmUpMs, &l.timeMs); err != nil {
			return
		}
		var start, done sync.WaitGroup
		results := make([]result, l.producers)
		start.Add(l.producers)
		for number := range results {
			done.Go(func() { results[number] = produce(l, number, &start) })
		}
		done.Wait()
		must(json.NewEncoder(os.Stdout).Encode(results))
	}
}
