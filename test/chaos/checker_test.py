#!/usr/bin/python3
"""The checker names each kind of anomaly, and agrees with a search through all orders."""

import itertools
import random
import unittest
from collections import Counter

from checker import DONE, REFUSED, UNKNOWN, Operation, check_list, check_register


def write(value, start, *seen, outcome=DONE):
    return Operation(value, start, start + 0.5, outcome, seen)


def read(start, *seen):
    return write(None, start, *seen)


class Anomalies(unittest.TestCase):
    def finds(self, kind, anomalies):
        self.assertIn(kind, [text.split(":")[0] for text in anomalies])

    def test_registers(self):
        self.finds("torn", check_register([write("a", 1), read(1, "a", None)]))
        self.finds("not written", check_register([write("a", 1, outcome=REFUSED), read(2, "a")]))
        self.finds("not linearizable", check_register([write("a", 1), write("b", 2), read(3, "a")]))

    def test_lists(self):
        self.finds("lost", check_list([write("a", 1, 1)], [[]]))
        self.finds("doubled", check_list([write("a", 1, outcome=UNKNOWN)], [["a", "a"]]))
        self.finds("torn", check_list([write("a", 1, outcome=UNKNOWN)], [["a"], []]))
        self.finds("torn", check_list([write("a", 1, 1, 1), read(1, 1, 0)], [["a"], ["a"]]))
        self.finds("moved", check_list([write("a", 1, 2)], [["a"]]))
        self.finds("not written", check_list([write("a", 1, outcome=REFUSED)], [["a"]]))
        self.finds("not linearizable", check_list([write("a", 1, 1), read(2, 0)], [["a"]]))


def orders(history):
    """Each sequence in which the operations may have taken effect."""
    sure = [op for op in history if op.outcome == DONE]
    unsure = [op for op in history if op.outcome == UNKNOWN]
    for count in range(len(unsure) + 1):
        for chosen in itertools.combinations(unsure, count):
            for order in itertools.permutations([*sure, *chosen]):
                if not any(later.outcome == DONE and later.end < earlier.start
                           for earlier, later in itertools.combinations(order, 2)):
                    yield order


def suits_register(order):
    values = itertools.accumulate((op.value for op in order), lambda old, new: new or old)
    return all(op.value or op.seen == (value,) for op, value in zip(order, values))


def suits_list(order, final):
    lengths = itertools.accumulate(int(op.value is not None) for op in order)
    return ([op.value for op in order if op.value] == final
            and all(op.seen in ((), (length,)) for op, length in zip(order, lengths)))


class Search(unittest.TestCase):
    def setUp(self):
        self.dice = random.Random(1)
        self.verdicts = Counter()

    def tearDown(self):
        self.assertGreater(min(self.verdicts[True], self.verdicts[False]), 50)

    def history(self, values, answers):
        history = []
        for value in values:
            start = self.dice.random()
            outcome = self.dice.choice((DONE, DONE, UNKNOWN, UNKNOWN, REFUSED)) if value else DONE
            seen = (self.dice.choice(answers),) if outcome == DONE else ()
            history.append(Operation(value, start, start + self.dice.random() / 2, outcome, seen))
        return history

    def agree(self, is_good, anomalies, history):
        self.assertEqual(not list(anomalies), is_good, history)
        self.verdicts[is_good] += 1

    def test_registers(self):
        for _ in range(3000):
            history = self.history(("a", "b", None, None, None), ("a", "b", None))
            self.agree(any(map(suits_register, orders(history))), check_register(history), history)

    def test_lists(self):
        for _ in range(5000):
            history = self.history(("a", "b", None, None), range(3))
            final = self.dice.sample("ab", self.dice.randint(1, 2))
            self.agree(any(suits_list(order, final) for order in orders(history)),
                       check_list(history, [final]), history)


if __name__ == "__main__":
    unittest.main()
