import { testMistakesAbout } from '../../../support/mistaken-machines.ts';

testMistakesAbout('w-1', 'w-2', 'cp-3');
