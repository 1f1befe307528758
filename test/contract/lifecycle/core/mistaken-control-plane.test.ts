import { testMistakesAbout } from '../../../support/mistaken-machines.ts';

testMistakesAbout('cp-1', 'cp-2', 'w-1');
