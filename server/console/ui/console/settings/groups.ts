import {
  Archive,
  Box,
  Braces,
  Cpu,
  Globe,
  HardDrive,
  HeartPulse,
  type LucideIcon,
  Rocket,
  Sparkles,
  Wrench,
} from 'lucide-react';
import { type Name, names } from './catalog';

// Group is an entry in the menu of the settings, with the settings of each of its cards. A card whose first setting is
// a list has the label of that list as its title.
export interface Group {
  title: string;
  icon: LucideIcon;
  cards: Record<string, Name[]>;
}

const placed = {
  general: {
    title: 'General',
    icon: Box,
    cards: {
      App: ['image', 'replicas'],
      Program: ['command', 'entrypoint', 'user', 'dir', 'unsetEnv'],
      'Files from a URL': ['deployUrl', 'sha256'],
      labels: ['labels'],
    },
  },
  variables: {
    title: 'Variables and secrets',
    icon: Braces,
    cards: {
      variables: ['variables', 'env'],
      secretEnv: ['secretEnv'],
      namedSecrets: ['namedSecrets'],
      secrets: ['secrets'],
    },
  },
  network: {
    title: 'Domains and ports',
    icon: Globe,
    cards: {
      hosts: ['hosts'],
      ports: ['ports'],
      'Within the cluster': ['port', 'hostname', 'aliases', 'networks', 'internal'],
    },
  },
  storage: {
    title: 'Volumes and files',
    icon: HardDrive,
    cards: {
      volumes: ['volumes'],
      mountFiles: ['mountFiles'],
      volumeFills: ['volumeFills'],
      'Temporary files': ['temporaryVolumes', 'tmpfs', 'refreshVolumes'],
    },
  },
  size: {
    title: 'Size and placement',
    icon: Cpu,
    cards: {
      'Each replica': ['type', 'diskLimitMb', 'cpuLimit', 'memLimitMb', 'cpuReservation', 'memReservationMb'],
      Placement: ['nodeId', 'onePerNode', 'exclusive'],
      nodeSelector: ['nodeSelector'],
    },
  },
  health: {
    title: 'Checks and alerts',
    icon: HeartPulse,
    cards: {
      checks: ['checks', 'skipImageCheck'],
      restart: ['restart'],
      Alerts: ['alerts', 'alertAfter'],
    },
  },
  rollout: {
    title: 'Rollouts',
    icon: Rocket,
    cards: {
      'New replicas': ['beforeDeploy', 'surge', 'unavailable', 'stableFor', 'deadline'],
      'Old replicas': ['drainFor', 'stopGrace', 'stopSignal'],
      postStart: ['postStart'],
      preStop: ['preStop'],
    },
  },
  backups: {
    title: 'Backups',
    icon: Archive,
    cards: {
      Schedule: ['backupEvery', 'verifyEvery', 'backupKeep', 'backupKeepDays'],
      Consistency: ['backupPause', 'beforeBackup', 'afterBackup'],
    },
  },
  advanced: {
    title: 'Advanced',
    icon: Wrench,
    cards: {
      Privileges: ['capabilities', 'capDrop', 'groupAdd', 'devices', 'readOnly', 'noNewPrivileges', 'userNamespace'],
      DNS: ['dns', 'dnsSearch', 'dnsOptions', 'extraHosts'],
      registerWhenStable: ['registerWhenStable', 'requireReachable'],
    },
  },
} satisfies Record<string, Group>;

export const namesIn = (group: Group): Name[] => Object.values(group.cards).flat();

const others = names.filter((name) => name !== 'name' && !Object.values(placed).some((g) => namesIn(g).includes(name)));

export const groups: Record<string, Group> = {
  ...placed,
  advanced: { ...placed.advanced, cards: { ...placed.advanced.cards, 'Other settings': others } },
};

// The form of a new app begins with what most apps need.
export const groupsOfNewApp: Record<string, Group> = {
  basics: {
    title: 'Basics',
    icon: Sparkles,
    cards: {
      App: ['name', 'image', 'replicas', 'port', 'command'],
      hosts: ['hosts'],
      ports: ['ports'],
      volumes: ['volumes'],
      'Environment variables': ['env'],
    },
  },
  ...groups,
};
