// `alarm list|disarm`.

import { AlarmRequestAlarmAction as Action, AlarmResponse } from '../../common/wire/api/generated/messages.ts';
import { askCluster } from '../cluster-call.ts';
import { badArgs } from '../exit-error.ts';
import { defineVerb, noOptions } from '../verb.ts';

export const alarmList = defineVerb({
  name: 'alarm list',
  usage: '',
  summary: 'lists the alarms',
  options: noOptions,
  async run({ args, session }) {
    if (args.length !== 0) throw badArgs('alarm list command accepts no arguments');
    session.printer.alarms(await askCluster(session, 'alarm', { action: Action.GET }));
    return 0;
  },
});

export const alarmDisarm = defineVerb({
  name: 'alarm disarm',
  usage: '',
  summary: 'disarms all alarms',
  options: noOptions,
  async run({ args, session }) {
    if (args.length !== 0) throw badArgs('alarm disarm command accepts no arguments');
    const armed = await askCluster(session, 'alarm', { action: Action.GET });
    const disarmed = [];
    // One by one, because the call accepts one member and one alarm type (clientv3.AlarmDisarm).
    for (const { memberId, alarm } of armed.alarms) {
      disarmed.push(...(await askCluster(session, 'alarm', { action: Action.DEACTIVATE, memberId, alarm })).alarms);
    }
    session.printer.alarms(AlarmResponse.create({ alarms: disarmed }));
    return 0;
  },
});
