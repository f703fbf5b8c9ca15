import type { Section } from './section';

export const projectSections: Section[] = [];
