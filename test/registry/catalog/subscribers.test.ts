import test from 'ava';
import { SubscriberLimitError, Subscribers } from '../../../registry/catalog/subscribers.ts';

test('a batch calls the listeners of the services that it touches, each of them once', (t) => {
  const subscribers = new Subscribers();
  const calls: string[] = [];
  const listener = () => calls.push('web');
  subscribers.add('web', listener);
  const stopSecond = subscribers.add('web', listener);
  subscribers.add('api', () => calls.push('api'));
  subscribers.touch('web');
  subscribers.touch('web');
  subscribers.touch('other');
  subscribers.callTouched();
  t.deepEqual(calls, ['web', 'web']);
  stopSecond();
  stopSecond();
  subscribers.touch('web');
  subscribers.callTouched();
  subscribers.callTouched();
  t.deepEqual(calls, ['web', 'web', 'web']);
});

test('a listener may end other subscriptions, which are then not called, and begin new ones', (t) => {
  const subscribers = new Subscribers();
  const calls: string[] = [];
  let stopSecond = () => {};
  subscribers.add('web', () => {
    calls.push('first');
    stopSecond();
    subscribers.add('web', () => calls.push('third'));
  });
  stopSecond = subscribers.add('web', () => calls.push('second'));
  subscribers.touchAll();
  subscribers.callTouched();
  t.deepEqual(calls, ['first']);
});

test('subscriptions beyond the limit are refused until others end', (t) => {
  const subscribers = new Subscribers(2);
  const stop = subscribers.add('web', () => {});
  subscribers.add('api', () => {});
  t.throws(() => subscribers.add('db', () => {}), { instanceOf: SubscriberLimitError });
  stop();
  t.notThrows(() => subscribers.add('db', () => {}));
});
